package datatypes

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
	"multipaxos/checker/linear/internal/semantics"
)

// Accounts models the bank that Jepsen tests. Its responses say less than those of package bank:
//
//	transfer 6 1 5   ok, or fail    from account 6 to account 1, unless the balance is too small
//	read             0=95 1=5       every account with a nonzero balance
//
// With the suffix "returning success", a transfer responds with true or false.
type Accounts struct {
	balances    table[int64] // without zero balances
	AllowsDebts bool         // balances may be negative
}

func (s *Accounts) Apply(input string) (output string) {
	if transfer, found := strings.CutSuffix(input, successSuffix); found {
		return strconv.FormatBool(s.Apply(transfer) == "ok")
	}
	words := optext.Split(input)
	switch {
	case len(words) == 1 && words[0] == "read":
		return s.Snapshot()
	case len(words) == 4 && words[0] == "transfer":
		amount, err := strconv.ParseInt(words[3], 10, 64)
		from, to := s.balances.get(words[1], 0), s.balances.get(words[2], 0)
		lacksFunds := from < amount && !s.AllowsDebts
		overflows := from < math.MinInt64+amount || to > math.MaxInt64-amount
		if err != nil || amount < 0 || lacksFunds || overflows {
			return "fail"
		}
		s.add(words[1], -amount)
		s.add(words[2], amount)
		return "ok"
	}
	return "error unknown-operation"
}

// knowsTransfer reports whether an input is a valid transfer or a read.
func knowsTransfer(input string) bool {
	words := optext.Split(strings.TrimSuffix(input, successSuffix))
	if len(words) != 4 || words[0] != "transfer" {
		return input == "read"
	}
	_, err := strconv.ParseUint(words[3], 10, 63)
	return err == nil
}

func (s *Accounts) add(account string, amount int64) {
	balance := s.balances.get(account, 0) + amount
	s.balances.put(account, balance, balance == 0)
}

func (s *Accounts) Snapshot() string {
	var text []byte
	for i, b := range s.balances {
		if i > 0 {
			text = append(text, ' ')
		}
		text = strconv.AppendInt(append(append(text, b.key...), '='), b.value, 10)
	}
	return string(text)
}

// RestoreAccounts returns the state of a snapshot such as "0=95 1=5".
func RestoreAccounts(snapshot string, allowsDebts bool) (semantics.State, error) {
	s := &Accounts{AllowsDebts: allowsDebts}
	for _, w := range optext.Split(snapshot) {
		name, balance, _ := strings.CutLast(w, "=")
		amount, err := strconv.ParseInt(balance, 10, 64)
		if name == "" || err != nil {
			return nil, fmt.Errorf("invalid initial state %.60q: %.60q is not ACCOUNT=BALANCE", snapshot, w)
		}
		s.balances.put(name, amount, amount == 0)
	}
	return s, nil
}

func (s *Accounts) Clone() semantics.State { return &Accounts{slices.Clone(s.balances), s.AllowsDebts} }
func (s *Accounts) Equal(other semantics.State) bool {
	return slices.Equal(s.balances, other.(*Accounts).balances)
}
func (s *Accounts) Only(string) semantics.State { return s }

// Hash is FNV-1a, with each balance as one word.
func (s *Accounts) Hash() uint64 {
	h := uint64(14695981039346656037)
	for _, b := range s.balances {
		for i := range len(b.key) {
			h = (h ^ uint64(b.key[i])) * 1099511628211
		}
		h = (h ^ uint64(b.value)) * 1099511628211
	}
	return h
}

// Total returns the sum of the balances, which no transfer changes.
func (s *Accounts) Total() *big.Int {
	var total, balance big.Int
	for _, b := range s.balances {
		total.Add(&total, balance.SetInt64(b.value))
	}
	return &total
}

// HasDebt reports whether some balance is negative.
func (s *Accounts) HasDebt() bool {
	return slices.ContainsFunc(s.balances, func(b entry[int64]) bool { return b.value < 0 })
}

// EntryBytes estimates the memory of the balances.
func (s *Accounts) EntryBytes() int { return entryBytes * len(s.balances) }
