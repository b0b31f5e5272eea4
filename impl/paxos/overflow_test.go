package paxos_test

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
)

// TestLargeCountersDoNotChangeBehavior runs one scenario in a new cluster, and in clusters whose
// slots, ballots, sequence numbers and role IDs are about to need 17, 32, 33 and 54 bits, or to
// reach their limit. Only the numbers may differ.
func TestLargeCountersDoNotChangeBehavior(t *testing.T) {
	young := runAged(t, 0)
	seen := []string{"Prepare", "Preempted", "(3,N2)", "Accepted", "Decision", "Welcome", "Checkpointed", "answer"}
	require.Empty(t, slices.DeleteFunc(seen, func(kind string) bool {
		return slices.ContainsFunc(young, func(line string) bool { return strings.Contains(line, kind) })
	}), "the scenario never produced these")
	for _, limit := range []uint64{1 << 16, 1 << 31, 1 << 32, 1 << 53, uint64(paxos.MaxSlot) - 60} {
		t.Run(strconv.FormatUint(limit, 10), func(t *testing.T) {
			for i, line := range runAged(t, limit-4) {
				require.Equal(t, young[i], line, "line %d", i+1)
			}
		})
	}
}

var (
	numbers = regexp.MustCompile(`\d{5,}`)
	ballots = regexp.MustCompile(`\(\d{5,},`)
)

// firstBallot returns the ballot number with which a cluster of the given age starts: just below
// the age, but with room for the elections of the test.
func firstBallot(age uint64) uint64 {
	const stride = paxos.BallotStride
	return max(1, min(age, uint64(paxos.MaxSlot)-10*stride)/stride*stride)
}

// runAged returns the output of a scenario in a three-node cluster whose counters start at age,
// with age subtracted from all numbers.
func runAged(t *testing.T, age uint64) []string {
	w := newAgedCluster(t, age)
	w.campaign("N1")
	w.call("N1", 9)
	w.do("crash N1")
	w.campaign("N2")
	w.call("N2", 9)
	w.campaign("N3")
	w.call("N2", 9)
	w.campaign("N2")
	w.do("settle")
	w.do("fire N2 CheckpointTimeout")
	w.do("drop *->N1")
	w.start(w.Members[0])
	w.campaign("N1") // with a ballot that is too low
	w.call("N1", 1)
	w.call("N2", 9)
	w.do("fire N1 CatchupTimeout")
	w.do("settle")
	for _, m := range w.Members {
		w.do("fire %v CheckpointTimeout", m.Address)
		w.do("status %v Replica", m.Address)
	}
	output := ballots.ReplaceAllStringFunc(w.Output(), func(text string) string {
		n, err := strconv.ParseUint(text[1:len(text)-1], 10, 64)
		require.NoError(t, err)
		return fmt.Sprintf("(%d,", 1+(n-firstBallot(age))/paxos.BallotStride)
	})
	return strings.Split(numbers.ReplaceAllStringFunc(output, func(text string) string {
		n, err := strconv.ParseUint(text, 10, 64)
		require.NoError(t, err)
		return fmt.Sprint(n - age)
	}), "\n")
}

// agedCluster is a cluster whose counters start at age.
type agedCluster struct {
	scenario.World
	t        *testing.T
	age, seq uint64
}

// newAgedCluster starts three nodes whose durable counters are already at age.
func newAgedCluster(t *testing.T, age uint64) *agedCluster {
	w := &agedCluster{t: t, age: age, seq: 1 + age}
	w.do("cluster 3 checkpoint=4 window=2")
	session := paxos.Session{ClientID: 1, Seq: 1 + age, Slot: paxos.Slot(2 + age), Output: "x=0"}
	state := paxos.State{Sessions: paxos.Sessions{session}}
	for _, m := range w.Members {
		state.Voters.Put(m.Address, m.Disk.Disk)
	}
	for _, m := range w.Members {
		m.Disk.BallotNum, m.Disk.Scouted = paxos.Ballot{N: firstBallot(age), Leader: 1},
			paxos.Ballot{N: firstBallot(age), Leader: m.Address}
		m.Disk.Slot, m.Disk.First, m.Disk.State = paxos.Slot(3+age), paxos.Slot(2+age), state
		w.start(m)
	}
	return w
}

func (w *agedCluster) do(format string, args ...any) {
	require.NoError(w.t, w.Command(fmt.Sprintf(format, args...)))
}

func (w *agedCluster) start(m *scenario.Member) {
	w.do("start %v", m.Address)
	m.Node.Age(w.age)
}

// call runs commands one at a time, each until its Requester has stopped.
func (w *agedCluster) call(at string, times int) {
	for range times {
		w.seq++
		w.do(`invoke %s c1#%d "add x 1"`, at, w.seq)
		w.do("settle")
		for retries := 0; w.Command("fire "+at+" Requester") == nil; retries++ {
			require.Less(w.t, retries, 100, "command %d at %s is stuck", w.seq, at)
			w.do("settle")
		}
	}
}

// campaign makes a node try to lead, by injecting Stalled from N2 and N3.
func (w *agedCluster) campaign(name string) {
	w.do("inject N2->%s Stalled", name)
	w.do("inject N3->%s Stalled", name)
	w.do("fire %s ElectionTimeout", name)
}
