package histories

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var releases = flag.String("releases", "",
	"rewrite testdata/released.txt by running these programs: check of the last two releases, separated by a comma")

const releasedFile = "testdata/released.txt"

const releasedHeader = `# What the last two releases made of each variant in released_test.go:
# the right verdicts (r), a wrong one (w), or none (-). Each release has a letter for each of lineEndings.
# The test writes this file if it is given -releases.
`

// A variant writes a history whose last read returns the given value. That is right if it is 2, and
// stale if it is 1.
type variant func(read int) string

var lineEndings = []func(string) string{
	func(s string) string { return s },
	func(s string) string { return strings.ReplaceAll(s, "\n", " \r\n") },
	func(s string) string { return strings.ReplaceAll(s, "\n", "\r") },
	func(s string) string { return "\ufeff" + strings.TrimSuffix(s, "\n") },
}

func variantEvents(read int) [][]any {
	return [][]any{
		{0, "invoke", "write", 1}, {0, "ok", "write", 1}, {"nemesis", "info", "start", nil},
		{1, "invoke", "cas", []any{3, 4}}, {1, "fail", "cas", []any{3, 4}},
		{0, "invoke", "write", 2}, {0, "ok", "write", 2}, {2, "invoke", "write", 5}, {2, "info", "write", 5},
		{1, "invoke", "read", nil}, {1, "ok", "read", read},
	}
}

// textVariants combines loggers and separators. Either may change before the last read.
func textVariants(all map[string]variant) {
	const console = "INFO [2026-01-04 16:02:08,155] jepsen worker 0 - jepsen.util "
	const file = "2026-01-04 16:02:08,155{GMT}\tINFO\t[jepsen worker 0] jepsen.util: "
	loggers := map[string][2]string{
		"no prefix": {}, "old log": {"INFO  jepsen.util - ", "INFO  jepsen.util - "},
		"console": {console, console}, "log file": {file, file},
		"other console": {"INFO [16:02:08] w0 - jepsen.print ", "INFO [16:02:08] w0 - jepsen.print "},
		"other log":     {"16:02:08 [w0] ", "16:02:08 [w0] "}, "dash": {"main - ", "main - "},
		"prefix ends": {console, ""}, "prefix begins": {"", console},
	}
	separators := map[string][2]string{
		"tabs": {"\t", "\t"}, "spaces": {"   ", " "}, "tabs, then spaces": {"\t", "  "}, "spaces, then tabs": {" ", "\t"},
	}
	for logger, prefixes := range loggers {
		for separator, between := range separators {
			text := func(read int, message string) (text string) {
				events := variantEvents(read)
				for i, e := range events {
					part := i / (len(events) - 2)
					fields := []string{edn(e[0]), edn(e[1]), edn(e[2]), edn(e[3])}
					line := prefixes[part] + strings.Join(fields, "\t") + "\n"
					text += message + strings.ReplaceAll(line, "\t", between[part])
				}
				return text
			}
			all[logger+", "+separator] = func(read int) string { return text(read, "") }
			if prefixes[0] != "" {
				all[logger+", "+separator+", messages"] = func(read int) string {
					return text(read, "WARN jepsen.core: 3 ok, 1 fail\n{:count 3 :ok :all}\n")
				}
			}
		}
	}
}

// dataVariants combines syntaxes, orders of keys and layouts.
func dataVariants(all map[string]variant) {
	jepsen := func(read int) (records []pairs) {
		for i, e := range variantEvents(read) {
			records = append(records,
				pairs{"process", e[0], "type", e[1], "f", e[2], "value", e[3], "time", i, "node", "n1"})
		}
		return records
	}
	etcd := func(read int) (records []pairs) {
		add := func(input, output string) {
			records = append(records, pairs{"ClientId", 1, "Input", json.RawMessage(input), "Call", 2 * len(records),
				"Output", json.RawMessage(output), "Return", 2*len(records) + 1})
		}
		for value := 1; value <= 2; value++ {
			add(fmt.Sprintf(`{"Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"a","Value":`+
				`{"Value":"%d"}}}]},"Type":"txn"}`, value),
				fmt.Sprintf(`{"Txn":{"Results":[{}]},"Revision":%d}`, value+1))
		}
		add(`{"Type":"range","Range":{"Start":"a"}}`, fmt.Sprintf(`{"Range":{"KVs":[{"Key":"a","Value":{"Value":"%d"},`+
			`"ModRevision":%d,"Version":%[1]d}],"Count":1},"Revision":3}`, read, read+1))
		return records
	}
	own := func(read int) []pairs {
		records := []pairs{
			{"format", "multipaxos-history", "version", 2, "machine", "register", "initial", "0", "seed", 0},
		}
		for i, o := range [][2]string{{"write 1", "ok"}, {"write 2", "ok"}, {"read", fmt.Sprint(read)}} {
			records = append(records,
				pairs{"event", "call", "time", 2 * i, "client", 1, "seq", i + 1, "node", "", "input", o[0]},
				pairs{"event", "return", "time", 2*i + 1, "client", 1, "seq", i + 1, "node", "", "output", o[1]})
		}
		return records
	}
	operations := func(read int) (records []pairs) {
		for i, o := range []pairs{
			{"f", "write", "value", 1}, {"f", "cas", "value", []any{3, 4}, "result", false},
			{"f", "cas", "value", []any{1, 2}, "result", true}, {"f", "read", "error", "timeout"},
			{"f", "read", "result", read},
		} {
			records = append(records, append(o, "call", 2*i, "return", 2*i+1))
		}
		return records
	}
	dump := func(read int) (records []pairs) {
		for i, o := range [][3]any{{1, "", ""}, {2, "a", ""}, {2, "b", ""}, {0, "", "ab"[:read]}} {
			records = append(records, pairs{"ClientId", 0, "Input", pairs{"Op", o[0], "Key", "k", "Value", o[1]},
				"Call", 2 * i, "Output", pairs{"Value", o[2]}, "Return", 2*i + 1})
		}
		return records
	}
	syntaxes := map[string]struct {
		records func(read int) []pairs
		format  func(any) string
	}{
		"EDN": {jepsen, edn}, "JSON": {jepsen, jsonText}, "etcd": {etcd, jsonText}, "own": {own, jsonText},
		"operations": {operations, jsonText}, "operations in EDN": {operations, edn}, "dump": {dump, jsonText},
	}

	spaceOut := strings.NewReplacer(`":`, `" : `, ",", ",\n  ", " :f", ",\n\t:f", "{", "{ ").Replace
	layouts := map[string]func([]string) string{
		"lines":    func(r []string) string { return strings.Join(r, "\n") + "\n" },
		"one line": func(r []string) string { return strings.Join(r, "") + "\n" },
		"list":     func(r []string) string { return "[" + strings.Join(r, ",\n") + "]\n" },
		"indented": func(r []string) string { return "\n " + spaceOut(strings.Join(r, "\n\n")) + "\n" },
	}
	for name, syntax := range syntaxes {
		for layout, join := range layouts {
			for rotation := range 3 {
				all[fmt.Sprintf("%s, %s, keys rotated by %d", name, layout, rotation)] = func(read int) string {
					var records []string
					for _, r := range syntax.records(read) {
						records = append(records, syntax.format(slices.Concat(r[2*rotation:], r[:2*rotation])))
					}
					return join(records)
				}
			}
		}
	}
}

// grade gives a variant a letter for each line ending, by the first word of the checker's output.
func grade(v variant, check func(text string) string) (letters string) {
	for _, ending := range lineEndings {
		right, stale := check(ending(v(2))), check(ending(v(1)))
		switch {
		case strings.HasPrefix(right, "VIOLATION") || strings.HasPrefix(stale, "LINEARIZABLE"):
			letters += "w"
		case strings.HasPrefix(right, "LINEARIZABLE") && strings.HasPrefix(stale, "VIOLATION"):
			letters += "r"
		default:
			letters += "-"
		}
	}
	return letters
}

// A rewritten reader easily loses a spelling that the old one accepted by accident.
func TestVariantsKeepReleasedVerdicts(t *testing.T) {
	variants := map[string]variant{}
	textVariants(variants)
	dataVariants(variants)
	if *releases != "" {
		recordReleases(t, variants)
	}

	content, err := os.ReadFile(releasedFile)
	require.NoError(t, err)
	rows := regexp.MustCompile(`(?m)^([rw-]+) ([rw-]+) (.*)$`).FindAllStringSubmatch(string(content), -1)
	require.Len(t, rows, len(variants), "the variants have changed: record them with -releases")
	for _, row := range rows {
		name := row[3]
		require.Contains(t, variants, name)
		now := grade(variants[name], func(text string) string { return outcomeOf(text, Options{}) })
		assert.NotContains(t, now, "w", name)
		for i, ending := range lineEndings {
			text := ending(variants[name](2))
			if ending("\n") == "\r" && now[i] == '-' &&
				strings.Contains(outcomeOf(text, Options{}), "carriage return") {
				continue // Such a file is refused, and the message names the cause.
			}
			if row[1][i] == 'r' || row[2][i] == 'r' {
				assert.Equal(t, "r", now[i:i+1], "%s: %s\n%q", name, outcomeOf(text, Options{}), text)
			}
		}
	}
}

func recordReleases(t *testing.T, variants map[string]variant) {
	path, table := filepath.Join(t.TempDir(), "history"), releasedHeader
	for _, name := range slices.Sorted(maps.Keys(variants)) {
		for program := range strings.SplitSeq(*releases, ",") {
			table += grade(variants[name], func(text string) string {
				require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
				command := exec.CommandContext(t.Context(), program, "history", path)
				output, err := command.Output()
				require.NotNil(t, command.ProcessState, err)
				return string(output)
			}) + " "
		}
		table += name + "\n"
	}
	require.NoError(t, os.WriteFile(releasedFile, []byte(table), 0o644))
}

// The stale read is damaged in one place. It must be read or refused, and never skipped.
func TestLineThatResemblesOperationIsNotSkipped(t *testing.T) {
	const prefix = "INFO [16:02:08] jepsen worker 0 - jepsen.util "
	start := ""
	for line := range strings.Lines(sequential("write 1; read -> 1; write 2")) {
		start += prefix + line
	}
	read := prefix + "1 :invoke :read nil\n" + prefix + "1 :ok :read 1\n"
	for _, end := range []string{
		strings.ReplaceAll(read, " 1 :", " c1 :"), strings.ReplaceAll(read, " 1 :", " \x1b[32m1 :"),
		strings.ReplaceAll(read, " :", " "), strings.ReplaceAll(read, " :", "\u00a0:"),
		strings.ReplaceAll(read, ":read", "read"), strings.NewReplacer(":ok", ":done", ":invoke", ":call").Replace(read),
		strings.TrimSuffix(read, " :read 1\n"), strings.ReplaceAll(read, prefix, ""),
		"WARN slow\n7 :invoke :read nil\n7 :ok :read 1\n",
		"WARN slow\n1 :invoke :read\n1 :ok :read 1\n" + prefix + "5 :invoke :read nil\n",
		prefix + ":nemesis :info :stop nil\r" + strings.Replace(read, "\n", "\r", 1),
	} {
		require.NotContains(t, outcomeOf(start+end, Options{}), "LINEARIZABLE", end)
	}
	require.Regexp(t, "(?s)^LINEARIZABLE.*left out: 2 lines in which the log quotes its operations",
		outcomeOf(start+prefix+"analysis:\n1 :invoke :read 1\n1 :ok :read 1\n", Options{}))
}
