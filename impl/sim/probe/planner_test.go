package probe

import (
	"fmt"
	"hash/crc32"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// drawPlans returns the text of some plans for five voters and a learner.
func drawPlans(t *testing.T, newPlanner func(uint64, bool) *Planner) string {
	config := &paxos.Config{Members: []paxos.NodeID{1, 2, 3, 4, 5}}
	var voters paxos.Voters
	for _, a := range config.Members {
		voters = append(voters, paxos.Voter{Address: a, Disk: 1})
	}
	c := Cluster{nil}
	for a := paxos.NodeID(1); a <= 6; a++ {
		n := &paxos.Node{Config: config, Self: a, Disk: 1, Replica: &paxos.Replica{Slot: 1, Voters: voters}}
		if c = append(c, n); a <= 5 {
			n.Acceptor = &paxos.Acceptor{}
		}
	}

	var text strings.Builder
	for seed := range uint64(300) {
		p := newPlanner(seed, true)
		for isLast := false; !isLast; {
			_, isLast = p.Next(c)
		}
		require.NoError(t, p.Validate(len(c)-1))
		text.WriteString(p.String())
	}
	return text.String()
}

// A saved input of the fuzzer names its probes by a seed. The checksum is that of release 10.
func TestSeedsKeepTheirPlans(t *testing.T) {
	testenv.Compatibility(t)
	assert.Equal(t, "fa711d8b", fmt.Sprintf("%08x", crc32.ChecksumIEEE([]byte(drawPlans(t, NewPlanner)))))
}

func TestEndlessPlansHaveEachFault(t *testing.T) {
	plans := drawPlans(t, NewEndlessPlanner)
	for _, want := range []string{
		":down:", ":paused:", ":isolated:", ":deaf:", ":mute:", `learner=N6 write=N6\n`, `learner=N6 read=N6\n`,
		`for=5\d\.\d+s`,
	} {
		assert.Regexp(t, want, plans)
	}
}
