package linear

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCheckersCallNoMachine(t *testing.T) {
	top, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	below, err := filepath.Glob("internal/*/[^.]*.go")
	require.NoError(t, err)
	require.NotEmpty(t, below)
	var used []string
	for _, name := range slices.Concat(top, below) {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(name)
		require.NoError(t, err)
		used = append(used, regexp.MustCompile(`\b(bank|kv)\.[A-Z]\w*`).FindAllString(string(text), -1)...)
	}
	require.Empty(t, used)
}

func TestQueryMustNotWrite(t *testing.T) {
	for output, want := range map[string]Verdict{"error no-query": Linearizable, "ok 1": Violation} {
		report := check(t, script(t, "kv 1", "call 1 1 put a 1\nread 1 1 1 "+output), Options{})
		require.Len(t, report.Judgements, 3)
		for _, j := range report.Judgements {
			require.Equal(t, want, j.Verdict, j.Judge)
		}
	}
}

// Without a log, an unanswered write may explain why a response does not fit its slot. A call that
// changes nothing must not excuse that, although the responses alone are linearizable.
func TestUnansweredReadExcusesNoWrongSlot(t *testing.T) {
	accounts := "bank 1 " + strings.Repeat("A", 43) + " a=2 b=0"
	for _, c := range []struct{ machine, initial, write, written, read string }{
		{"kv", "kv 1 a=2", "put a 1", "ok 1", "get a"},
		{"bank", accounts, "transfer a b 1", "ok 1 1", "get-balance a"},
	} {
		for unanswered, want := range map[string]Verdict{c.read: Violation, "junk": Violation, c.write: Linearizable} {
			h := script(t, c.initial, fmt.Sprintf(
				"call 1 1 %s\ncall 2 1 %s\ncall 3 1 %s\nreturn 2 1 2 ok 1\nreturn 3 1 3 %s",
				unanswered, c.read, c.write, c.written))
			h.Machine = c.machine
			require.Equal(t, want, check(t, h, Options{}).Verdict, "%s: %s", c.machine, unanswered)
		}
	}
}
