package linear

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/internal/testutil/porcupinepage"
)

// drawingData extracts Porcupine's JSON data from its page.
func drawingData(t *testing.T, html string) (drawing struct {
	Partitions []struct {
		History               []struct{ Description, Metadata string }
		PartialLinearizations [][]struct{ Index int }
	}
	Annotations []struct{ Tag, Description, Details string }
}) {
	t.Helper()
	_, text, found := strings.Cut(html, "const data = ")
	require.True(t, found)
	text, _, found = strings.Cut(text, "\n")
	require.True(t, found)
	require.NoError(t, json.Unmarshal([]byte(text), &drawing))
	return drawing
}

// writeTempPage returns the path of a report's page.
func writeTempPage(t *testing.T, h *History, report *Report) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "history.html")
	require.NoError(t, Visualize(h, report, path))
	return path
}

func draw(t *testing.T, h *History) string {
	t.Helper()
	path := writeTempPage(t, h, check(t, h, Options{Timeout: 100 * time.Millisecond}))
	html, err := os.ReadFile(path)
	require.NoError(t, err)
	require.True(t, bytes.HasPrefix(html, []byte("<!doctype html>")))
	require.True(t, bytes.HasSuffix(bytes.TrimSpace(html), []byte("</html>")))
	require.Equal(t, 2, bytes.Count(html, []byte("</script>")))
	require.Less(t, len(html), 2<<20)
	return string(html)
}

func TestVisualizeShowsTheCounterexample(t *testing.T) {
	for _, machine := range []string{"bank", "kv"} {
		h := corruptRead(generate(rand.New(rand.NewPCG(3, 3)), machine, 5000, 5, 6, true))
		html := draw(t, h)
		require.True(t, strings.Contains(html, "<h1>FAILED Linearizability</h1>"))
		drawing := drawingData(t, html)
		operations, tags := 0, map[string]int{}
		var bad []string
		for _, p := range drawing.Partitions {
			operations += len(p.History)
			for _, o := range p.History {
				if strings.Contains(o.Description, "987654321") {
					bad = append(bad, o.Description)
				}
			}
		}
		for _, a := range drawing.Annotations {
			tags[strings.TrimRight(a.Tag, "N123")]++
		}
		require.Len(t, bad, 1)
		require.Greater(t, operations, drawnSlots/2)
		require.LessOrEqual(t, operations, drawnSlots+1)
		for _, tag := range []string{rowWrong, rowLeader, rowCrash, rowDecided} {
			require.Positive(t, tags[tag], "%q: %v", tag, tags)
		}
		require.Contains(t, drawing.Annotations[0].Details, `found      "ok 987654321"`, "Porcupine shows it as plain text")
	}
}

func TestPageCitesOnlyAFileThatTheHistoryHas(t *testing.T) {
	h := script(t, "kv 1", "call 1 1 get a\nreturn 1 1 2 refused unknown-key a\n"+
		"call 2 1 get b\nreturn 2 1 1 refused unknown-key b")
	require.Empty(t, regexp.MustCompile(`history:\d+`).FindAllString(draw(t, h), -1))

	h.Name = "run.ndjson"
	require.Contains(t, drawingData(t, draw(t, h)).Annotations[0].Details,
		"a call at run.ndjson:4, after the response at run.ndjson:3")
}

func TestPageOpensOnTheWrongResponse(t *testing.T) {
	var lines strings.Builder
	for client := 1; client <= 15; client++ {
		fmt.Fprintf(&lines, "call %d 1 put k%d 1\nreturn %[1]d 1 %[1]d ok 1\n", client, client%2)
	}
	html := draw(t, script(t, "kv 1", lines.String()+"call 16 1 get k1\nreturn 16 1 16 ok 2"))
	for _, want := range []string{
		"Client 16 got &#34;ok 2&#34; for “get k1”; expected &#34;ok 1&#34;.", `names = ["c16",`, ".history-rect')[ 8 ]",
	} {
		require.True(t, strings.Contains(html, want), want)
	}
	require.Contains(t, drawingData(t, html).Partitions[0].History[8].Description, "get k1")
}

func TestVisualizeShowsTheBeginningOfAGoodHistory(t *testing.T) {
	h := generate(rand.New(rand.NewPCG(3, 3)), "bank", 1000, 5, 6, true)
	html := draw(t, h)
	drawing := drawingData(t, html)
	require.Len(t, drawing.Partitions, 1)
	require.Greater(t, len(drawing.Partitions[0].History), drawnSlots/2)
	for _, want := range []string{"<h1>passed</h1>", "The history alone: linearizable", `"c1"`,
		"Copyright (c) Anish Athalye"} {
		require.True(t, strings.Contains(html, want), want)
	}
}

// The page of a failed run names the violated property and shows the operations before it, even if
// the clients saw nothing wrong.
func TestVisualizeNamesViolatedProperty(t *testing.T) {
	h := generate(rand.New(rand.NewPCG(3, 3)), "bank", 1000, 5, 6, true)
	end := h.Events[len(h.Events)-1].Time
	path := filepath.Join(t.TempDir(), "history.html")
	story := Story{Failure: `Agreement: N1 executed "<b>"`, Event: 182, At: end,
		Command: "check replay 'a b'", Page: "page.html"}
	require.NoError(t, Draw(h, check(t, h, Options{}), story, path))
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	html := string(text)
	for _, want := range []string{`class="bad"`, "FAILED Agreement: N1 executed &#34;&lt;b&gt;&#34;",
		"event 182 of the trace", "check replay &#39;a b&#39;", `href="page.html"`} {
		require.True(t, strings.Contains(html, want), want) // Contains would print the whole file
	}
	var first, last, all uint64
	_, err = fmt.Sscanf(regexp.MustCompile(`slots .* are drawn`).FindString(html),
		"slots %d-%d of %d", &first, &last, &all)
	require.NoError(t, err)
	require.Equal(t, h.decidedBy(end), all)
	require.Greater(t, first+2*drawnSlots, all)
}

func TestVisualizeEscapesAndDrawsWhatIsPending(t *testing.T) {
	h := script(t, "kv 1", `
note N1 leader <b>N1</b>
call 1 1 put a <img/src=x></script>
decided 1 1 1 put a <img/src=x></script>
return 1 1 1 ok <img/src=x></script>
note N2 crash power
call 2 1 delete a
note N2 restart
note N1 weather rain`)
	html := draw(t, h)
	drawing := drawingData(t, html)
	require.True(t, strings.Contains(html, `\u0026lt;img`)) // Contains would print the whole file
	for _, o := range drawing.Partitions[0].History {
		require.NotContains(t, o.Metadata, "<img")
	}
	states := regexp.MustCompile(`"StateDescription":"[^"]*"`).FindAllString(html, -1)
	require.NotEmpty(t, states)
	for _, s := range states {
		require.NotContains(t, s, `\u003cimg`)
	}
	tags := map[string]string{}
	for _, a := range drawing.Annotations {
		tags[a.Tag] += a.Description + ";"
	}
	require.Equal(t, "N1;", tags[rowLeader])
	require.Equal(t, "1;", tags[rowDecided])
	draw(t, script(t, "kv 1", "call 1 1 put a 1\nabandon 1 1"))
	draw(t, script(t, "kv 1", "call 1 1 get a\nabandon 1 1"))
}

// Of two responses that contradict each other, the page marks the one that the report blames.
func TestDrawingMarksBlamedOperation(t *testing.T) {
	for first, blamed := range map[uint64]uint64{1: 2, 2: 1} {
		initial := bank.New(teller.Public().(ed25519.PublicKey), bank.WithAccount("a", 5), bank.WithAccount("b", 0))
		r := NewRecorder(Header{Machine: "bank", Initial: initial.Snapshot(), Nodes: []string{"N1"}})
		r.Call(0, 1, 1, "N1", "transfer a b 5")
		r.Call(1, 2, 1, "N1", "transfer a b 5")
		r.Return(2, first, 1, "N1", "ok 0 5", 0)
		r.Return(3, blamed, 1, "N1", "ok 0 5", 0)
		require.Equal(t, blamed, check(t, r.History(), Options{}).Counterexample.Operation.Client)

		html := draw(t, r.History())
		p := drawingData(t, html).Partitions[0]
		shown := p.PartialLinearizations[0]
		require.Len(t, shown, 1)
		require.Contains(t, p.History[shown[0].Index].Metadata, fmt.Sprintf("client %d ", first))
		require.True(t, strings.Contains(html, "from the initial state: <code>a=5 b=0</code>"))
	}
}

func TestBlameFirst(t *testing.T) {
	require.Equal(t, [][]int{{1}, {0}}, blameFirst([][]int{{0}, {1}}, 0, 2))
	require.Equal(t, [][]int{{1}}, blameFirst([][]int{{0, 2}, {1}}, 0, 3), "a longer order would be shown first")
	require.Equal(t, [][]int{{1}}, blameFirst([][]int{{1, 0}, {2, 0}}, 0, 4), "all orders have the blamed operation")
	require.Equal(t, [][]int{{0, 1}}, blameFirst([][]int{{0, 1}}, 0, 2), "a complete order stays")
}

func TestVisualizeTruncatesSignatures(t *testing.T) {
	short := newShortener("bank", nil, nil, nil)
	require.Equal(t, "deposit a 1 …", short.describeInput(bank.Deposit(teller, "a", 1)))
	require.Equal(t, "transfer a b 1", short.describeInput("transfer a b 1"))
}

func TestVisualizeReportsWriteError(t *testing.T) {
	h := script(t, "kv 1", "call 1 1 put a 1")
	require.Error(t, Visualize(h, check(t, h, Options{}), filepath.Join(t.TempDir(), "no", "such", "folder.html")))
}

func TestResponsesThatDifferOnlyInSpacesAreQuoted(t *testing.T) {
	h := script(t, "kv 1", "call 1 1 put a 1\nreturn 1 1 0 ok 1")
	h.Events[1].Output += " "
	report := check(t, h, Options{}).String()
	require.Contains(t, report, `-> "ok 1 "`+"\n"+`  expected    "ok 1"`)
	require.NotContains(t, report, "-> ok 1")
	require.Contains(t, draw(t, h), "got &#34;ok 1 &#34; for “put a 1”; expected &#34;ok 1&#34;.")
}

// No order of the concurrent writes explains the read, and the search for the drawing gives up
// before it has tried them all.
func TestPageSaysThatItsSearchGaveUp(t *testing.T) {
	const writers = 15
	var calls, returns strings.Builder
	for client := 1; client <= writers; client++ {
		fmt.Fprintf(&calls, "call %d 1 put a %[1]d\n", client)
		fmt.Fprintf(&returns, "decided %d %[1]d 1 put a %[1]d\nreturn %[1]d 1 %[1]d ok %[1]d\n", client)
	}
	h := script(t, "kv 1", calls.String()+returns.String()+"call 16 1 get a\nread 16 1 16 ok 0")
	path := writeTempPage(t, h, check(t, h, Options{Limit: 1}))
	page := porcupinepage.Read(t, path)
	require.Len(t, page.Operations, writers+1)
	require.Contains(t, page.Banner, "ran out of time")
}

func TestPageSaysThatItLacksTheWrongResponse(t *testing.T) {
	var lines strings.Builder
	for seq := 1; seq <= 2*drawnSlots; seq++ {
		fmt.Fprintf(&lines, "call 1 %d put a 1\nreturn 1 %[1]d 0 ok 1\n", seq)
	}
	h := script(t, "kv 1", lines.String()+"call 2 1 get a\nreturn 2 1 0 ok 0")
	report := check(t, h, Options{})
	require.Equal(t, Violation, report.Verdict)
	report.Counterexample, report.Smallest = nil, nil // as if the search for them had given up
	path := writeTempPage(t, h, report)
	banner := porcupinepage.Read(t, path).Banner
	require.Contains(t, banner, "may not show the violation")
	require.NotContains(t, banner, "slot")
}

// Callers cancel a check as soon as it has returned, and draw its report afterwards.
func TestCancelingTheCheckLeavesTheDrawing(t *testing.T) {
	h := script(t, "kv 1", "call 1 1 put a 1\nreturn 1 1 0 ok 1")
	cancel := make(chan struct{})
	report := check(t, h, Options{Cancel: cancel})
	close(cancel)
	path := writeTempPage(t, h, report)
	porcupinepage.RequirePass(t, path)
}
