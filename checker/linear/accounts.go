package linear

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"multipaxos/checker/internal/optext"
)

// accounts models the bank that Jepsen tests. Its responses say less than those of package bank:
//
//	transfer 6 1 5   ok, or fail    from account 6 to account 1, unless the balance is too small
//	read             0=95 1=5       every account with a nonzero balance
//
// With the suffix "returning success", a transfer responds with true or false.
type accounts struct {
	balances table[int64] // without zero balances
	debts    bool         // balances may be negative
}

func (s *accounts) Apply(input string) (output string) {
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
		if err != nil || amount < 0 || from < amount && !s.debts || from < math.MinInt64+amount ||
			to > math.MaxInt64-amount {
			return "fail"
		}
		s.add(words[1], -amount)
		s.add(words[2], amount)
		return "ok"
	}
	return "error unknown-operation"
}

func knowsTransfer(input string) bool {
	words := optext.Split(strings.TrimSuffix(input, successSuffix))
	if len(words) != 4 || words[0] != "transfer" {
		return input == "read"
	}
	_, err := strconv.ParseUint(words[3], 10, 63)
	return err == nil
}

func (s *accounts) add(account string, amount int64) {
	balance := s.balances.get(account, 0) + amount
	s.balances.put(account, balance, balance == 0)
}

func (s *accounts) Snapshot() string {
	var text []byte
	for i, b := range s.balances {
		if i > 0 {
			text = append(text, ' ')
		}
		text = strconv.AppendInt(append(append(text, b.key...), '='), b.value, 10)
	}
	return string(text)
}

func restoreAccounts(snapshot string, debts bool) (state, error) {
	s := &accounts{debts: debts}
	for _, w := range optext.Split(snapshot) {
		at := strings.LastIndexByte(w, '=')
		amount, err := strconv.ParseInt(w[at+1:], 10, 64)
		if at < 1 || err != nil {
			return nil, fmt.Errorf("invalid initial state %.60q: %.60q is not ACCOUNT=BALANCE", snapshot, w)
		}
		s.balances.put(w[:at], amount, amount == 0)
	}
	return s, nil
}

func (s *accounts) clone() state { return &accounts{slices.Clone(s.balances), s.debts} }
func (s *accounts) equal(other state) bool {
	return slices.Equal(s.balances, other.(*accounts).balances)
}
func (s *accounts) only(string) state { return s }

func (s *accounts) hash() uint64 {
	h := uint64(14695981039346656037)
	for _, b := range s.balances {
		for i := range len(b.key) {
			h = (h ^ uint64(b.key[i])) * 1099511628211
		}
		h = (h ^ uint64(b.value)) * 1099511628211
	}
	return h
}
