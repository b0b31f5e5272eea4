package sequential

import (
	"math"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"
)

// A Bank is a state of the bank's model. It shares no code with impl/bank, which it judges.
type Bank struct {
	teller   string       // the public key that must have signed a deposit
	balances table[int64] // by account; an immutable map
	serials  *serials     // nil in format 1, whose deposits have none
}

// Model returns Porcupine's model of a bank that starts as b.
func (b *Bank) Model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return b },
		Step: func(state, input, output any) (bool, any) {
			want, next := state.(*Bank).Apply(input.(Call))
			return output == want || output == nil, next // nil: the client got no response
		},
		Equal: func(x, y any) bool { return x.(*Bank).equal(y.(*Bank)) },
		Hash:  func(state any) uint64 { return state.(*Bank).balances.hash },
	}
}

func (b *Bank) equal(other *Bank) bool {
	return b.balances.equal(other.balances) && b.serials.equal(other.serials)
}

// Apply returns the only right response to a call, and the state after it.
func (b *Bank) Apply(call Call) (response string, next State) {
	switch c, malformed := ParseBank(call.Command); {
	case malformed != "":
		return "error " + malformed, b
	case c.Serial != "" && b.serials == nil:
		return "error bad-signature", b
	case c.Verb == "get-balance":
		return b.getBalance(c), b
	case call.IsQuery:
		return "error no-query", b
	case c.Amount <= 0:
		return "refused non-positive-amount", b
	case c.Verb == "deposit":
		return b.deposit(c)
	default:
		return b.transfer(c)
	}
}

func (b *Bank) getBalance(c BankCommand) string {
	if balance, exists := b.balances.get(c.Account); exists {
		return "ok " + decimal(balance)
	}
	return "refused unknown-account " + c.Account
}

// deposit opens the account if it does not exist.
func (b *Bank) deposit(c BankCommand) (string, *Bank) {
	balance, _ := b.balances.get(c.Account)
	message := strings.TrimSpace("deposit " + c.Account + " " + decimal(c.Amount) + " " + c.Serial)
	switch {
	case b.serials != nil && c.Serial == "":
		return "refused no-serial", b
	case !hasSigned(b.teller, message, c.Signature):
		return "refused wrong-signature", b
	case b.serials != nil && c.Serial <= b.serials.expired:
		return "refused expired", b
	case b.serials != nil && b.serials.isPaid(c.Serial):
		return "refused already-paid", b
	case balance > math.MaxInt64-c.Amount:
		return "refused overflow " + decimal(balance), b
	}
	balance += c.Amount
	return "ok " + decimal(balance), &Bank{b.teller, b.balances.with(c.Account, balance), b.serials.with(c.Serial)}
}

func (b *Bank) transfer(c BankCommand) (string, *Bank) {
	from, hasSource := b.balances.get(c.Account)
	to, hasDestination := b.balances.get(c.Destination)
	switch {
	case c.Account == c.Destination:
		return "refused self-transfer", b
	case !hasSource:
		return "refused unknown-account " + c.Account, b
	case !hasDestination:
		return "refused unknown-account " + c.Destination, b
	case from < c.Amount:
		return "refused insufficient-balance " + decimal(from), b
	case to > math.MaxInt64-c.Amount:
		return "refused overflow " + decimal(to), b
	}
	from, to = from-c.Amount, to+c.Amount
	balances := b.balances.with(c.Account, from).with(c.Destination, to)
	return "ok " + decimal(from) + " " + decimal(to), &Bank{b.teller, balances, b.serials}
}

// A BankCommand is one of these:
//
//	deposit ACCOUNT AMOUNT [SERIAL]SIGNATURE
//	transfer ACCOUNT DESTINATION AMOUNT
//	get-balance ACCOUNT
type BankCommand struct {
	Verb, Account, Destination, Serial, Signature string
	Amount                                        int64
}

// IsRead reports whether the command never changes a bank.
func (c BankCommand) IsRead() bool { return c.Verb == "get-balance" }

// ParseBank returns the parts of a command, or else the reason why it is malformed.
func ParseBank(command string) (c BankCommand, malformed string) {
	words, count, malformed := split(command, 256)
	if malformed != "" {
		return BankCommand{}, malformed
	}
	c.Verb, c.Account = words[0], words[1]
	wantCount, isAmount := 4, true
	switch c.Verb {
	case "deposit":
		c.Amount, isAmount = parseDecimal(words[2])
		c.Serial, c.Signature = splitSerial(words[3])
	case "transfer":
		c.Destination = words[2]
		c.Amount, isAmount = parseDecimal(words[3])
	case "get-balance":
		wantCount = 2
	default:
		return BankCommand{}, "unknown-verb"
	}

	switch {
	case count != wantCount || words[count-1] == "":
		return BankCommand{}, "wrong-field-count"
	case !isName(c.Account), c.Verb == "transfer" && !isName(c.Destination):
		return BankCommand{}, "bad-account"
	case !isAmount:
		return BankCommand{}, "bad-amount"
	case c.Verb == "deposit" && !isSignature(c.Signature):
		return BankCommand{}, "bad-signature"
	}
	return c, ""
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }

// parseDecimal accepts only what decimal returns, and so neither +1 nor 01.
func parseDecimal(word string) (n int64, ok bool) {
	n, _ = strconv.ParseInt(word, 10, 64)
	return n, decimal(n) == word
}
