package sequential

import (
	"crypto/ed25519"
	"fmt"
	"strings"
)

// The header of a history has the initial state as a snapshot, in the text that the real machine
// writes. This file turns such a snapshot into a state of a model, and back. A snapshot begins with
// the machine's name and the number of its format, and ends with the entries, sorted by name.

// RestoreBank returns the state of a snapshot such as "bank 2 TELLER #SERIAL alice=5 bob=0".
func RestoreBank(snapshot string) (State, error) {
	words := strings.Split(snapshot, " ")
	if !strings.HasPrefix(snapshot, "bank 1 ") && !strings.HasPrefix(snapshot, "bank 2 ") {
		return nil, fmt.Errorf(`bank snapshot: %.60q does not start with "bank 2 <teller key>"`, snapshot)
	}
	if decode(words[2], ed25519.PublicKeySize) == nil {
		return nil, fmt.Errorf("bank snapshot: teller key %.60q is not 32 bytes in unpadded base64url", words[2])
	}
	b, entries := &Bank{teller: words[2]}, words[3:]
	var err error
	if words[1] == "2" {
		if b.serials, entries, err = parseSerials(entries); err != nil {
			return nil, fmt.Errorf("bank snapshot: %w", err)
		}
	}
	b.balances, err = parseTable(entries, "accounts",
		"<account>=<non-negative balance>, with a name of 1 to 64 characters from [A-Za-z0-9_.-]",
		func(text string) (int64, bool) {
			balance, ok := parseDecimal(text)
			return balance, ok && balance >= 0
		})
	if err != nil {
		return nil, fmt.Errorf("bank snapshot: %w", err)
	}
	return b, nil
}

// Snapshot returns the text that RestoreBank reads.
func (b *Bank) Snapshot() string {
	if b.serials == nil {
		return "bank 1 " + b.teller + b.Accounts()
	}
	return "bank 2 " + b.teller + b.serials.format() + b.Accounts()
}

// Accounts returns the end of the snapshot, such as " alice=5 bob=0".
func (b *Bank) Accounts() string { return formatTable("", b.balances, decimal) }

// RestoreKV returns the state of a snapshot such as "kv 1 x=a y=b".
func RestoreKV(snapshot string) (State, error) {
	if snapshot != "kv 1" && !strings.HasPrefix(snapshot, "kv 1 ") {
		return nil, fmt.Errorf(`kv snapshot: %.60q does not start with "kv 1"`, snapshot)
	}
	values, err := parseTable(strings.Split(snapshot, " ")[2:], "keys", "<key>=<value>",
		func(text string) (string, bool) { return text, isValue(text) })
	if err != nil {
		return nil, fmt.Errorf("kv snapshot: %w", err)
	}
	return &KV{values}, nil
}

// Snapshot returns the text that RestoreKV reads.
func (s *KV) Snapshot() string {
	return formatTable("kv 1", s.values, func(value string) string { return value })
}

// parseTable reads words of the form NAME=VALUE. An error describes them by plural and form.
func parseTable[V comparable](words []string, plural, form string, parse func(string) (V, bool)) (table[V], error) {
	entries := make([]node[V], len(words))
	for i, word := range words {
		name, text, _ := strings.Cut(word, "=")
		value, ok := parse(text)
		if !ok || !isName(name) {
			return table[V]{}, fmt.Errorf("%.60q is not %s", word, form)
		}
		if i > 0 && name <= entries[i-1].name {
			return table[V]{}, fmt.Errorf("%s are not sorted: %q follows %q", plural, name, entries[i-1].name)
		}
		entries[i] = node[V]{name: name, value: value}
	}
	return newTable(entries), nil
}

func formatTable[V comparable](header string, t table[V], format func(V) string) string {
	text := []byte(header)
	t.root.each(func(name string, value V) {
		text = append(append(text, ' '), name...)
		text = append(append(text, '='), format(value)...)
	})
	return string(text)
}
