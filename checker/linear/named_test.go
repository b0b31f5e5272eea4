package linear

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/porcupinepage"
	"multipaxos/internal/testutil/testenv"
)

// These tests check that a page draws the operations that its verdict names.

var wrongBox = regexp.MustCompile(`\.history-rect'\)\[ *(-?\d+) *\]`)

// requireDrawn checks that a page marks the wrong operation of a report, and draws the other one.
func requireDrawn(t *testing.T, page string, bad *Counterexample) {
	t.Helper()
	var boxes []string
	for _, p := range drawingData(t, page).Partitions {
		for _, o := range p.History {
			boxes = append(boxes, strings.Join(strings.Fields(o.Metadata)[:4], " "))
		}
	}
	name := func(o *Operation) string { return fmt.Sprintf("client %d seq %d", o.Client, o.Seq) }
	require.Contains(t, boxes, name(bad.Operation))
	marked, err := strconv.Atoi(wrongBox.FindStringSubmatch(page)[1])
	require.NoError(t, err)
	require.Equal(t, slices.Index(boxes, name(bad.Operation)), marked)
	if bad.Other != nil {
		require.Contains(t, boxes, name(bad.Other))
	}
}

// responsesOnly returns a copy of h without its log, and without the slots of its responses.
func responsesOnly(h *History) *History {
	view := *h
	view.Events = slices.DeleteFunc(slices.Clone(h.Events), func(e Event) bool { return e.Kind == Decided })
	for i := range view.Events {
		view.Events[i].Slot, view.Events[i].Before = 0, 0
	}
	return &view
}

func TestPagesOfTheGalleryDrawTheWrongResponse(t *testing.T) {
	saved, err := filepath.Glob(testenv.Path("histories/[^.]*.txtar"))
	require.NoError(t, err)
	wrong := 0
	for _, path := range saved {
		text, err := os.ReadFile(path)
		require.NoError(t, err)
		if !strings.Contains(string(text), `"harm": "Linearizability`) {
			continue
		}
		wrong++
		t.Run(filepath.Base(path), func(t *testing.T) {
			_, section, _ := strings.Cut(string(text), "\n-- history.ndjson --\n")
			section, _, _ = strings.Cut(section, "\n-- ")
			h, err := Read(strings.NewReader(section+"\n"), path)
			require.NoError(t, err)
			for _, h := range []*History{h, responsesOnly(h)} {
				if bad := check(t, h, Options{}).Counterexample; bad.Operation != nil {
					requireDrawn(t, draw(t, h), bad)
				}
			}
			page := strings.TrimSuffix(filepath.Base(path), ".txtar") + ".history.html"
			stored, err := os.ReadFile(testenv.Path("histories/pages/" + page))
			require.NoError(t, err)
			// No order leads up to a response that is wrong by itself.
			if path := testenv.Path("histories/pages/" + page); len(porcupinepage.Read(t, path).Operations) > 1 {
				porcupinepage.RequireViolation(t, path)
			}
			requireDrawn(t, string(stored), check(t, responsesOnly(h), Options{}).Counterexample)
		})
	}
	require.GreaterOrEqual(t, wrong, 20)
}

// A client reads an old state after many writes. If it reads a key that they have not changed, only
// the slots show that the read is stale.
func TestPageMarksAStaleRead(t *testing.T) {
	for _, c := range []struct{ writes, missed, later int }{
		{40, 1, 0}, {40, 1, 40}, {40, 30, 0}, {100, 7, 3}, {300, 299, 30},
	} {
		for _, read := range []string{"get a", "get b"} {
			before := c.writes - c.missed + 1
			output := map[string]string{"get a": fmt.Sprint("ok ", before-1), "get b": "refused unknown-key b"}[read]
			var lines strings.Builder
			for slot := 1; slot <= c.writes+c.later; slot++ {
				const write = "call 1 # put a #\ndecided # 1 # put a #\nreturn 1 # # ok #\n"
				lines.WriteString(strings.ReplaceAll(write, "#", strconv.Itoa(slot)))
				if slot == c.writes {
					fmt.Fprintf(&lines, "call 2 1 %s\nread 2 1 %d %s\n", read, before, output)
				}
			}
			h := script(t, "kv 1", lines.String())
			bad := check(t, h, Options{}).Counterexample
			require.Equal(t, read, bad.Operation.Input, "%+v", c)
			requireDrawn(t, draw(t, h), bad)
		}
	}
}

// Random changes of a response or a decision break all kinds of rules.
func TestPageDrawsTheOperationsOfAnyCounterexample(t *testing.T) {
	random := rand.New(rand.NewPCG(5, 5))
	withOther := 0
	for range 60 {
		g := newGenerator(random, Header{Machine: "kv", Initial: initialSnapshot("kv", 3)}, 3, 3, true)
		g.reads = true
		for g.step(80) {
		}
		h := g.recorder.History()
		e := &h.Events[random.IntN(len(h.Events))]
		for e.Kind != Return && e.Kind != Decided {
			e = &h.Events[random.IntN(len(h.Events))]
		}
		if slot := 1 + random.Uint64N(g.slot); e.Before != 0 {
			e.Before = slot
		} else {
			e.Slot = slot
		}
		if bad := check(t, h, Options{}).Counterexample; bad != nil && bad.Operation != nil {
			requireDrawn(t, draw(t, h), bad)
			if bad.Other != nil {
				withOther++
			}
		}
	}
	require.Positive(t, withOther)
}

func TestPageDrawsAnUnansweredReadThatBreaksARule(t *testing.T) {
	h := script(t, "kv 1", "call 1 1 get a\ndecided 1 1 1 get b")
	requireDrawn(t, draw(t, h), check(t, h, Options{}).Counterexample)
}

// No slot holds either read, and the write that only the first one saw has no response.
func TestPageDrawsBothReadsOfAContradiction(t *testing.T) {
	h := script(t, "kv 1", `
call 1 1 put a 1
decided 1 1 1 put a 1
call 2 1 get a
read 2 1 2 ok 1
call 3 1 get a
read 3 1 1 refused unknown-key a`)
	bad := check(t, h, Options{}).Counterexample
	require.Equal(t, []uint64{3, 2}, []uint64{bad.Operation.Client, bad.Other.Client})
	requireDrawn(t, draw(t, h), bad)
}
