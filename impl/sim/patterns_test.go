package sim

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
	"multipaxos/internal/text/markdown"
)

// A pattern is a set of faults that last for a minute, from 5 s on. N1 leads when it begins.
type pattern struct {
	nodes  int
	name   string
	faults []Lasting
}

const patternStart, patternEnd = 5 * time.Second, 65 * time.Second

func patterns() (list []pattern) {
	set := paxos.AddressesOf
	add := func(nodes int, name string, faults ...Lasting) {
		for i := range faults {
			f := &faults[i]
			if f.From == 0 {
				f.From = patternStart
			}
			if f.Until == 0 {
				f.Until = patternEnd
			}
		}
		list = append(list, pattern{nodes, name, faults})
	}
	for _, n := range []int{3, 5} {
		all := set((&Options{Nodes: n}).members()...)
		without := func(a ...paxos.NodeID) paxos.Addresses { return all &^ set(a...) }
		alone := func(a ...paxos.NodeID) []Link {
			return append(linksBetween(set(a...), all), linksBetween(all, set(a...))...)
		}
		add(n, "no fault")
		add(n, "leader crash", Lasting{Down: []paxos.NodeID{1}})
		add(n, "leader hears nobody", Lasting{Cut: linksBetween(without(1), set(1))})
		add(n, "one follower hears nobody", Lasting{Cut: linksBetween(without(2), set(2))})
		for _, period := range []time.Duration{350, 500, 700, 1000, 1400, 2000} {
			period *= time.Millisecond
			add(n, fmt.Sprintf("leader cut 60 ms of each %.2f s", period.Seconds()),
				Lasting{Cut: alone(1), Period: period, For: 60 * time.Millisecond})
		}
		if n == 5 {
			add(n, "leader and another cut half of each second",
				Lasting{Cut: alone(1, 2), Period: time.Second, For: time.Second / 2})
			add(n, "quorum loss: all links gone but those of node 2",
				Lasting{Cut: linksBetween(without(2), without(2))})
			add(n, "the same, leader cut off altogether, node 2 0.3 s behind",
				Lasting{Cut: append(linksBetween(without(2), without(2)), alone(1)...)},
				Lasting{Cut: alone(2), From: patternStart - 300*time.Millisecond, Until: patternStart})
		}
		var far []Link
		for a := paxos.NodeID(1); int(a) <= n; a++ {
			far = append(far, linksBetween(set(a), without(a-1, a, a+1))...)
		}
		add(n, "chain, 1 leads", Lasting{Cut: far})
	}
	return list
}

// availability records the longest time without a response, and the number of responses at each
// node, while a pattern lasts.
type availability struct {
	nopObserver
	last, silence time.Duration
	answers       []int
}

func (s *availability) Return(at time.Duration, n paxos.NodeID, _ paxos.Answer) {
	if at < patternStart {
		return
	}
	s.silence = max(s.silence, min(at, patternEnd)-s.last)
	s.last = min(at, patternEnd)
	if at < patternEnd {
		s.answers[n-1]++
	}
}

// run runs the pattern with a busy client at each node.
func (p pattern) run(t testing.TB, seed uint64) availability {
	s := availability{last: patternStart, answers: make([]int, p.nodes)}
	o := options(p.nodes, 1<<30, Faults{})
	o.Clients, o.Busy, o.Limit, o.Lasting, o.Observer = p.nodes, true, patternEnd, p.faults, &s
	mustRun(t, o, Seeded(seed))
	s.silence = max(s.silence, patternEnd-s.last)
	return s
}

// BenchmarkPatterns prints the longest time without a response, and the responses at each node, for
// each pattern:
//
//	go test ./impl/sim -run '^$' -bench Patterns -benchtime 1x
func BenchmarkPatterns(b *testing.B) {
	const runs = 10
	fmt.Fprint(os.Stderr, "\n", markdown.Header("nodes", "pattern", "silence", "answers"))
	for _, p := range patterns() {
		var list []availability
		for seed := range uint64(runs) {
			list = append(list, p.run(b, seed+1))
		}
		slices.SortFunc(list, func(x, y availability) int { return int(x.silence - y.silence) })
		median := list[runs/2]
		silence := fmt.Sprintf("%.2f (%.2f)", median.silence.Seconds(), list[runs-1].silence.Seconds())
		fmt.Fprint(os.Stderr, markdown.Row(p.nodes, p.name, silence, strings.Trim(fmt.Sprint(median.answers), "[]")))
	}
}

// In each pattern, some client gets a response again within 2.5 s.
func TestAvailabilityUnderFaultPatterns(t *testing.T) {
	for i, p := range patterns() {
		if !testenv.AtLeast(testenv.CI) && i%3 != 0 {
			continue
		}
		require.LessOrEqual(t, p.run(t, 1).silence, 2500*time.Millisecond, "%d nodes, %s", p.nodes, p.name)
	}
}
