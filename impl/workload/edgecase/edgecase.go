// Package edgecase draws commands at the limits of the bank and of the key-value store: amounts
// next to a balance or an overflow, similar names, forged signatures, used serials, and malformed
// text.
//
// Ordinary random commands rarely reach those limits, so tests use these to compare a machine with
// its sequential model. Package workload cannot draw them, because a change of its random draws
// would give each saved schedule other commands.
package edgecase

import (
	"math"
	"math/rand/v2"
	"strings"

	"multipaxos/impl/bank"
	"multipaxos/impl/kv"
)

// A Generator draws commands. It applies each to a machine of its own, so that it knows the current
// balances or values, and can draw commands close to them.
type Generator struct {
	random  *rand.Rand
	teller  uint64     // the seed of the teller's key, which signs deposits
	bank    *bank.Bank // nil if the machine is a store
	store   *kv.Store  // nil if the machine is a bank
	deposit string     // the last deposit that the teller has signed
	serial  uint64     // the highest serial drawn; a serial numbers a deposit, against replays
}

// New returns a generator for a machine that starts with a snapshot. A bank's teller has the key
// bank.TellerKey(teller).
func New(seed uint64, snapshot string, teller uint64) (*Generator, error) {
	g := &Generator{random: rand.New(rand.NewPCG(seed, 0)), teller: teller}
	if strings.HasPrefix(snapshot, "bank") {
		g.bank = new(bank.Bank)
		return g, g.bank.Restore(snapshot)
	}
	g.store = kv.New()
	return g, g.store.Restore(snapshot)
}

// Next returns the next command.
func (g *Generator) Next() string {
	draw, apply, limit := g.storeCommand, g.store.Apply, kv.MaxOperation
	if g.bank != nil {
		draw, apply, limit = g.bankCommand, g.bank.Apply, bank.MaxOperation
	}
	command := draw()
	for g.oneIn(4) {
		command = g.Damage(command)
	}
	if g.oneIn(50) { // pad the command to the longest allowed size, or one byte more
		command += strings.Repeat("x", max(0, limit+g.random.IntN(2)-len(command)))
	}
	apply(command)
	return command
}

func (g *Generator) oneIn(n int) bool { return g.random.IntN(n) == 0 }

func pick[T any](g *Generator, choices ...T) T { return choices[g.random.IntN(len(choices))] }

// name draws the name of an account or a key. Some names differ only slightly, and some are at or
// beyond the limit of 64 bytes.
func (g *Generator) name() string {
	if g.oneIn(3) {
		return pick(g, "Alice", "ali", "alice.", "-", "azAZ09_.-", "nobody", strings.Repeat("n", 63+g.random.IntN(3)))
	}
	return pick(g, "alice", "bob", "heidi")
}

func (g *Generator) bankCommand() string {
	from, to := g.name(), g.name()
	available, _ := g.bank.Balance(from)
	held, _ := g.bank.Balance(to)
	amount := g.random.Int64N(100)
	if !g.oneIn(3) {
		amount = pick(g, 0, available, available, math.MaxInt64-held, math.MaxInt64-held, math.MaxInt64,
			1<<g.random.IntN(64)) + pick[int64](g, -1, 0, 0, 1)
	}

	switch kind := g.random.IntN(20); {
	case kind < 10:
		return bank.Transfer(from, to, amount)
	case kind < 14:
		return bank.GetBalance(from)
	case kind < 18 || g.deposit == "":
		g.deposit = g.sign(g.teller, to, amount)
		return g.deposit
	}

	// A bank may have cached that the last deposit's signature is valid, so repeat it with at most
	// one part changed.
	words := strings.Split(g.deposit, " ")
	forged := strings.Split(g.sign(g.teller+1, to, amount), " ") // signed with a wrong key
	i := g.random.IntN(len(words))
	words[i] = forged[i]
	if g.oneIn(4) {
		signature := "AQ" + strings.Repeat("A", 84) // for a key of zeros, this signs a quarter of all messages
		words[3] = words[3][:len(words[3])-len(signature)] + signature
	}
	return strings.Join(words, " ")
}

// sign returns a deposit, usually in the bank's format. Serials count from 0, and skip some
// numbers, which a later deposit may use.
func (g *Generator) sign(teller uint64, account string, amount int64) string {
	key, hasOtherFormat := bank.TellerKey(teller), g.oneIn(8)
	if g.bank.RequiresSerials() == hasOtherFormat {
		return bank.DepositWithoutSerial(key, account, amount)
	}
	if g.oneIn(3) {
		return bank.DepositWithSerial(key, account, amount, g.random.Uint64N(g.serial+1))
	}
	g.serial += 1 + g.random.Uint64N(2)
	return bank.DepositWithSerial(key, account, amount, g.serial)
}

func (g *Generator) storeCommand() string {
	value := func() string {
		return pick(g, "0", "1", "01", "10", "a", "A", "a=b", "=", `!"\~`, strings.Repeat("v", 255+g.random.IntN(3)))
	}
	key := g.name()
	current, _ := g.store.Get(key)
	return pick(g, kv.Get(key), kv.Get(key), kv.Delete(key), kv.Put(key, value()), kv.Put(key, value()),
		kv.CAS(key, value(), value()), kv.CAS(key, pick(g, current, current, g.Damage(current)), value()))
}

// Damage changes a word of the text, or the number of its words.
func (g *Generator) Damage(text string) string {
	words := strings.Split(text, " ")
	i := g.random.IntN(len(words))
	switch word := words[i]; g.random.IntN(7) {
	case 0:
		words = words[:i]
	case 1:
		words = append(words, pick(g, "", word))
	case 2:
		words[i] = pick(g, "", strings.ToUpper(word), "0"+word, "+"+word, "-"+word, word+"0", word[:len(word)/2])
	case 3:
		words[i] = pick(g, "-", "-0", "1e3", "0x10", "1_0", "1.0", "9223372036854775808", "-9223372036854775809",
			"18446744073709551617")
	default:
		at := pick(g, 0, g.random.IntN(len(word)+1), max(0, len(word)-1), len(word))
		// Insert or substitute a character that is just outside some allowed range.
		nextToAllowed := strings.Split("\x00\t\n\r\x1f \x7f\xffé,/:=@[^`{~B", "")
		words[i] = word[:at] + pick(g, nextToAllowed...) + word[min(len(word), at+g.random.IntN(2)):]
	}
	return strings.Join(words, " ")
}

// Outcome returns the kind of a response, such as "transfer refused overflow" or "error empty".
func Outcome(command, response string) string {
	verb, _, _ := strings.Cut(command, " ")
	switch words := strings.Split(response+" ", " "); words[0] {
	case "ok":
		return verb + " ok"
	case "refused":
		return verb + " refused " + words[1]
	}
	return response
}

// SerialOutcomes lists the results of Outcome that only a bank with serials has.
var SerialOutcomes = []string{"deposit refused no-serial", "deposit refused already-paid", "deposit refused expired"}

// Outcomes lists all other results of Outcome, by machine.
var Outcomes = map[string][]string{
	"bank": {
		"deposit ok", "deposit refused non-positive-amount", "deposit refused wrong-signature",
		"deposit refused overflow",
		"transfer ok", "transfer refused non-positive-amount", "transfer refused self-transfer",
		"transfer refused unknown-account", "transfer refused insufficient-balance", "transfer refused overflow",
		"get-balance ok", "get-balance refused unknown-account",
		"error empty", "error oversize", "error unprintable-character", "error unknown-verb", "error no-query",
		"error wrong-field-count", "error bad-account", "error bad-amount", "error bad-signature",
	},
	"kv": {
		"put ok", "get ok", "get refused unknown-key", "delete ok", "delete refused unknown-key",
		"cas ok", "cas refused unknown-key", "cas refused mismatch",
		"error empty", "error oversize", "error unprintable-character", "error unknown-verb", "error no-query",
		"error wrong-field-count", "error bad-key", "error bad-value",
	},
}
