package histories

import (
	"slices"
	"strconv"
	"strings"
)

// maxUndone limits the transfers that are invoked before the first read returns.
const maxUndone = 8

// bankInterpretations derives the initial balances from the first read. If no transfer precedes it,
// that read shows them. Otherwise each transfer may or may not be reflected in it, and the read
// itself may be wrong, so every candidate is an assumption.
func (c conversion) bankInterpretations(operations []operation) []interpretation {
	first := -1
	for i, o := range operations {
		if o.verb == "read" && o.outcome == "ok" && (first < 0 || o.end < operations[first].end) {
			first = i
		}
	}
	if first < 0 {
		c.fail(operations[0].line, "no read shows the initial balances: give them as in --initial '{a 10 b 5}'")
	}
	var before []operation
	for _, o := range operations {
		if o.verb == "transfer" && o.outcome != "fail" && !o.isRefused() && o.call < operations[first].end {
			before = append(before, o)
		}
	}
	if len(before) > maxUndone {
		c.fail(operations[first].endLine,
			"%d transfers precede the first read: give the initial balances as in --initial '{a 10 b 5}'", len(before))
	}
	var all []interpretation
	for chosen := range 1 << len(before) {
		balances := operations[first].answer
		for i, o := range before {
			if chosen>>i&1 == 1 {
				balances = undo(balances, o.value)
			}
		}
		if c.name == "bank" {
			balances = withoutDebts(balances)
		}
		candidate := interpretation{model: c.model, initial: c.balances(balances)}
		if len(before) > 0 {
			candidate.flags = initialFlag(balancesFlag(balances))
		}
		if !slices.ContainsFunc(all, func(i interpretation) bool { return i.initial == candidate.initial }) {
			all = append(all, candidate)
		}
	}
	return all
}

// balancesFlag formats balances as the value of --initial.
func balancesFlag(balances value) string {
	var words []string
	for _, item := range balances.items {
		words = append(words, item.key())
	}
	return "{" + strings.Join(words, " ") + "}"
}

func isDebt(v value) bool { return v.kind == number && v.text[0] == '-' }

// withoutDebts replaces negative balances by 0. A bank that allows no debts cannot start with one,
// so the read that shows it is reported as a violation.
func withoutDebts(balances value) value {
	balances.items = slices.Clone(balances.items)
	for i := 1; i < len(balances.items); i += 2 {
		if isDebt(balances.items[i]) {
			balances.items[i].text = "0"
		}
	}
	return balances
}

// undo returns the balances before a transfer.
func undo(balances, transfer value) value {
	amount, _ := strconv.ParseInt(transfer.path("amount").text, 10, 64)
	before := value{kind: table, items: slices.Clone(balances.items), line: balances.line}
	for account, change := range map[string]int64{"from": amount, "to": -amount} {
		key := transfer.path(account)
		at := 0
		for at < len(before.items) && before.items[at].key() != key.key() {
			at += 2
		}
		if at == len(before.items) {
			before.items = append(before.items, key, value{kind: number, text: "0"})
		}
		balance, _ := strconv.ParseInt(before.items[at+1].text, 10, 64)
		before.items[at+1] = value{kind: number, text: strconv.FormatInt(balance+change, 10)}
	}
	return before
}
