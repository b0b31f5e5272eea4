package command

import (
	"fmt"
	"regexp"
	"strconv"

	"github.com/pelletier/go-toml/v2/unstable"
)

// otherInteger matches TOML's integers with underscores or in another base.
var otherInteger = regexp.MustCompile(`^([+-]?[1-9](_?[0-9])*|0[xob][0-9a-fA-F](_?[0-9a-fA-F])*)$`)

// extractAccounts parses the "name = integer" lines of the table [accounts] and blanks them out.
// The TOML decoder compares each key with all earlier ones, which takes minutes for 100,000
// accounts.
func extractAccounts(text []byte) (map[string]int64, error) {
	accounts := map[string]int64{}
	var p unstable.Parser
	p.Reset(text)
	inside := false
	var taken []unstable.Range
	for p.NextExpression() {
		e := p.Expression()
		switch e.Kind {
		case unstable.Table, unstable.ArrayTable:
			name, rest := firstKeyPart(e)
			inside = e.Kind == unstable.Table && name == "accounts" && !rest
		case unstable.KeyValue:
			name, rest := firstKeyPart(e)
			balance, err := strconv.ParseInt(string(e.Value().Data), 10, 64)
			if err != nil && otherInteger.Match(e.Value().Data) {
				balance, err = strconv.ParseInt(string(e.Value().Data), 0, 64)
			}
			if !inside || rest || e.Value().Kind != unstable.Integer || err != nil {
				continue
			}
			if _, duplicate := accounts[name]; duplicate {
				return nil, fmt.Errorf("accounts: duplicate name %q", name)
			}
			accounts[name] = balance
			taken = append(taken, e.Raw)
		}
	}
	for _, r := range taken { // The parser needed the text until now.
		for i := range text[r.Offset : r.Offset+r.Length] {
			text[int(r.Offset)+i] = ' '
		}
	}
	return accounts, nil // The decoder reports any syntax error, with a better message.
}

// firstKeyPart returns the first part of a dotted key, and whether more parts follow.
func firstKeyPart(e *unstable.Node) (name string, rest bool) {
	key := e.Key()
	if key.Next() {
		name = string(key.Node().Data)
	}
	return name, key.Next()
}
