package command

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/filekind"
	"multipaxos/internal/testutil/porcupinepage"
	"multipaxos/internal/testutil/testenv"
)

// These tests run the commands that write a Porcupine page, and look at what a user sees: the exit
// code, the last lines, and the order and the red mark on the page. The commands that need a mutant
// are in the tests named TestMutantsPlay.

// expectEnding runs a command line, and requires its exit code and the end of its standard output.
func expectEnding(t *testing.T, line string, wantCode int, ending string) {
	t.Helper()
	code, stdout, stderr := check(t, strings.Fields(line)[1:]...)
	require.Equal(t, wantCode, code, "%s\n%s%s", line, stdout, stderr)
	require.Regexp(t, ending+`\n$`, stdout, line)
}

func TestPageOfHistoryHasOrder(t *testing.T) {
	const writes = `{"process": 0, "f": "write", "value": 1, "call": 0, "return": 10}
{"process": 1, "f": "write", "value": 2, "call": 20, "return": 30}
{"process": 2, "f": "read", "call": 40, "return": 50, "result": `
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("fresh.json", []byte(writes+"2}\n"), 0o644))
	require.NoError(t, os.WriteFile("stale.json", []byte(writes+"1}\n"), 0o644))
	require.NoError(t, os.Mkdir("run", 0o755))
	require.NoError(t, os.WriteFile("run/clients.json", []byte(writes+"1}\n"), 0o644))

	for _, command := range []string{"check history", "check verify", "check history --timeout 1m"} {
		expectEnding(t, command+" --html page.html fresh.json", 0, "\nopen page.html in a browser")
		page := porcupinepage.RequirePass(t, "page.html")
		require.Equal(t, []string{"write 1 -> ok", "write 2 -> ok", "read -> 2"}, page.Order, command)

		for _, input := range []string{"stale.json", "run"} {
			expectEnding(t, command+" --html page.html "+input, 1, "\nopen page.html in a browser")
			page = porcupinepage.RequireViolation(t, "page.html")
			require.Equal(t, []string{"write 1 -> ok", "write 2 -> ok"}, page.Order, command)
			require.Equal(t, []string{"read -> 1"}, page.Red, command)
			require.NotContains(t, page.Banner, "ran out of time", command)
		}
	}
}

func TestPageOfDoubleSpendHasOrder(t *testing.T) {
	history := textOf(t, testenv.Path(filekind.BankHistory))
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("bank.ndjson", []byte(history), 0o644))
	expectEnding(t, "check history --html bank.html bank.ndjson", 1, "\nopen bank.html in a browser")
	page := porcupinepage.RequireViolation(t, "bank.html")
	require.Len(t, page.Order, 1)
	require.Contains(t, page.Order[0], "transfer alice carol 100 -> ok 0 100")
	require.Contains(t, page.Wrong, "transfer alice bob 100 -> ok 0 100")
}

func TestPagesOfRunHaveOrder(t *testing.T) {
	t.Chdir(t.TempDir())
	expectEnding(t, "check run --nodes 3 --clients 1 --ops 12 --out run", 0, `open run/page.html in a browser.*`)
	porcupinepage.RequirePass(t, "run/history.html")

	// The last response becomes wrong, so that an order can lead up to it.
	history := textOf(t, "run/history.ndjson")
	before, after, found := strings.CutLast(history, `"output":"ok `)
	require.True(t, found)
	require.NoError(t, os.WriteFile("run/history.ndjson", []byte(before+`"output":"ok 987`+after), 0o644))
	expectEnding(t, "check verify run", 1, "\nPorcupine page: run/history.html")
	require.Contains(t, porcupinepage.RequireViolation(t, "run/history.html").Wrong, "-> ok 987")
}

func TestPageOfDemoHasOrder(t *testing.T) {
	testenv.Need(t, testenv.CI)
	t.Chdir(t.TempDir())
	expectEnding(t, "check demo", 0, `open histories/out/demo/page.html in a browser.*`)
	porcupinepage.RequirePass(t, "histories/out/demo/history.html")
}

func TestPagesOfScenarioHaveOrder(t *testing.T) {
	inScenario(t, addition)
	for line, path := range map[string]string{
		"check play --out played mine.txt":        "played/history.html",
		"check replay --out replayed mine.txt":    "replayed/history.html",
		"check history --html mine.html mine.txt": "mine.html",
		"check page mine.txt":                     "histories/out/scenarios/mine/history.html",
	} {
		require.NoError(t, os.RemoveAll("histories"))
		code, _, stderr := check(t, strings.Fields(line)[1:]...)
		require.Zero(t, code, "%s\n%s", line, stderr)
		require.Contains(t, porcupinepage.RequirePass(t, path).Order[0], "add zebra 5", line)
	}
}
