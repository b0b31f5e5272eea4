package manual

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/mutant/overlay"
	"multipaxos/internal/testutil/testenv"
)

var update = flag.Bool("update", false, "rewrite the generated parts of README.md")

// TestDocs checks that the README quotes the current handler and TLA+ operator, and that its links
// to lines agree with their sources.
func TestDocs(t *testing.T) {
	handler := regexp.MustCompile(`(?ms)^func \(a \*Acceptor\) HandlePrepare\(.*?^}\n`).
		FindString(read(t, root+"/impl/paxos/acceptor.go"))
	operator := regexp.MustCompile(`(?m)^AcceptorHandlePrepare\(.*\n(?: .*\n)+`).
		FindString(read(t, root+"/spec/MultiPaxos.tla"))
	require.NotEmpty(t, handler)
	require.NotEmpty(t, operator)
	quote := "```go\n" + handler + "```\n\n```tla\n" + operator + "```\n"
	require.NoError(t, Check(root+"/README.md", "handler", quote, *update))
	require.NoError(t, Check(root+"/README.md", "roles", roles(t), *update))
}

// roles returns the README's table of the five files of plain Multi-Paxos. Each operator links to
// the line that defines it.
func roles(t *testing.T) string {
	table := "| file | role | in TLA+ |\n|---|---|---|\n"
	for _, r := range []struct{ role, job, module, operators string }{
		{"Acceptor", "promises and votes", "MultiPaxos", "HandlePrepare HandleAccept"},
		{"Scout", "collects promises (phase 1)", "MultiPaxos", "SendPrepare HandlePromise"},
		{"Commander", "collects votes (phase 2)", "MultiPaxos", "SendAccept HandleAccepted"},
		{"Leader", "chooses what to propose", "MultiPaxos", "HandleAdopted HandlePropose"},
		{"Replica", "submits commands, and executes decisions", "Replica", "HandleInvoke HandleDecision"},
	} {
		file, module := strings.ToLower(r.role)+".go", "spec/"+r.module+".tla"
		code := read(t, root+"/impl/paxos/"+file)

		var links []string
		for name := range strings.FieldsSeq(r.operators) {
			require.True(t, strings.Contains(code, "*"+r.role+") "+name+"("), "%s has no method %s", file, name)
			before, _, isDefined := strings.Cut(read(t, root+"/"+module), "\n"+r.role+name+"(")
			require.True(t, isDefined, "%s does not define %s", module, r.role+name)
			links = append(links, linkToLine(t, r.role+name, module, 2+strings.Count(before, "\n")))
		}
		table += fmt.Sprintf("| [%s](impl/paxos/%[1]s) | %s | %s |\n", file, r.job, strings.Join(links, ", "))
	}
	return table
}

// lineTolerance is how far a link may drift from its line, so that few edits need make docs.
const lineTolerance = 5

// linkToLine returns a link to a line of a file, or the README's link if that is close enough.
func linkToLine(t *testing.T, text, file string, line int) string {
	prefix := fmt.Sprintf("[%s](%s#L", text, file)
	stated, ok := findNumber(read(t, root+"/README.md"), regexp.QuoteMeta(prefix)+`(\d+)`)
	if ok && !*update && max(stated-line, line-stated) <= lineTolerance {
		line = stated
	}
	return fmt.Sprintf("%s%d)", prefix, line)
}

// The README names the only handler that the specification omits, which a test of impl/paxos lists.
func TestReadmeNamesUnspecifiedHandler(t *testing.T) {
	omitted := regexp.MustCompile(`notInSpec = \[\]string\{"([\w.]+)"\}`).
		FindStringSubmatch(read(t, root+"/impl/paxos/source_test.go"))
	require.NotNil(t, omitted, "notInSpec no longer has exactly one handler: correct README.md")
	require.True(t, strings.Contains(read(t, root+"/README.md"), "except `"+omitted[1]+"`"),
		"README.md does not name %s", omitted[1])
}

// An exercise is the README's instruction to delete a line of the protocol.
type exercise struct {
	file, statement, function string
}

func readExercise(t *testing.T) exercise {
	match := regexp.MustCompile("delete the line `(.*?)` from `(\\w+)` in\\s`(\\S+)`").
		FindStringSubmatch(read(t, root+"/README.md"))
	require.NotNil(t, match)
	return exercise{statement: match[1], function: match[2], file: match[3]}
}

// Without the README's line, the fuzzer's corpus fails, and the report names the handler, a
// schedule and both pages. Like go test -fuzz, the test stops at the first input that fails. It
// leaves out the instrumentation and the mutated inputs, so it is cheaper and deterministic.
func TestLongReadmeExerciseGivesItsReport(t *testing.T) {
	e := readExercise(t)
	source := read(t, root+"/"+e.file)
	function := regexp.MustCompile(`(?ms)^func [^\n]*\b` + e.function + `\(.*?^}`).FindString(source)
	require.Contains(t, function, e.statement)

	testenv.Need(t, testenv.Release) // In CI, TestMutantsFailTheFuzzer checks the fuzzer's reports.
	edited := strings.Replace(source, function, strings.Replace(function, e.statement, "", 1), 1)
	dir := t.TempDir()
	files, err := overlay.Write(root, dir, "exercise", map[string]string{e.file: edited})
	require.NoError(t, err)

	binary := filepath.Join(dir, "fuzz.test")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", files, "-o", binary, "./fuzz")
	build.Dir = root
	output, err := build.CombinedOutput()
	require.NoError(t, err, "%s", output)

	// The pages are saved below the nearest directory with a go.mod.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.mod"), nil, 0o644))
	run := exec.CommandContext(t.Context(), binary, "-test.run", "^FuzzSchedule$", "-test.failfast")
	run.Dir = dir
	output, err = run.CombinedOutput()
	require.EqualError(t, err, "exit status 1", "%s", output)

	_, report, isShrunk := strings.Cut(string(output), "\nFAILED ")
	require.True(t, isShrunk, "%s", output)
	require.NotContains(t, report, "\nFAILED ", "one failure has one report")
	require.Equal(t, 1, strings.Count(string(output), "Porcupine page: "), "%s", output)
	require.Regexp(t, `\nopen: +.+\.history\.html\n$`, report)
	require.Regexp(t, `\n  f\.Add\(\[\]byte\("MOVES.+ \$"\)\)\n`, report)
	require.Regexp(t, `(?s)\nthen PromisesNeverFall: .*\nthen Agreement: .*\nthen Linearizability: `, report)
	// The program check takes minutes to compile, so only the optional scenario may need it.
	scenario := regexp.MustCompile(`\nscenario: .* replay --out .*`)
	require.Regexp(t, scenario, report)
	require.NotContains(t, scenario.ReplaceAllString(report, ""), "cmd/check")
	require.Regexp(t, `\ncode: +\S+\.`+e.function+` \(`+regexp.QuoteMeta(e.file), report)
	for _, label := range []string{"trace page", "Porcupine page"} {
		page := regexp.MustCompile(`\n` + label + `: +(.+\.html)\n`).FindStringSubmatch(report)
		require.NotNil(t, page, "the report names no %s:%s", label, report)
		require.Contains(t, read(t, page[1]), "</html>")
	}
}
