package runs

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
	"multipaxos/internal/testutil/testenv"
)

var readSeeds = flag.Int("readseeds", 20, "number of seeds for TestReadsDuringEveryFault")

// Clients use quorum reads in the simulations of a soak. In every second one, members also leave
// and join.
func TestReadsDuringEveryFault(t *testing.T) {
	total := sim.Stats{}
	for seed := range uint64(*readSeeds) {
		s := SoakSimulation(seed)
		s.Reads = true
		if seed%2 == 0 {
			s.Faults, s.Swarm = sim.AllFaults(), false
			s.Faults.Members = true
		}
		o, err := s.Do(nil)
		require.NoError(t, err)
		require.Empty(t, o.Failure(), s.Command())
		total.Reads += o.Stats.Reads
		total.Removed += o.Removed
		total.Wiped += o.Wiped
		total.Answered += o.Answered
	}
	require.Positive(t, total.Removed*total.Wiped)
	require.Greater(t, total.Reads, total.Answered/10)
	t.Logf("%d of %d responses from quorum reads; %d members removed, %d disks lost", total.Reads, total.Answered,
		total.Removed, total.Wiped)
}

// hastyReader is a Replica that reads without waiting for the slots that the Acceptors tell it.
type hastyReader struct{ *paxos.Replica }

func (h hastyReader) Deliver(out *paxos.Out, from paxos.Address, m paxos.Message) {
	if told, ok := m.(paxos.Told); ok && h.Slot > 30 {
		told.Slot = 1
		m = told
	}
	h.Replica.Deliver(out, from, m)
}

// A read may miss a slot that no client has a response for. The history is then linearizable.
func TestLongPageDrawsTheReadThatMissedASlot(t *testing.T) {
	testenv.Need(t, testenv.CI)
	roles := paxos.DefaultRoles()
	roles.Replica = func(n *paxos.Node, d *paxos.Durable) paxos.Role { return hastyReader{paxos.NewReplica(n, d)} }
	linearizable := 0
	for seed := range uint64(5) {
		s := Run{Source: FromSeed, Machine: "kv", Nodes: 5, Clients: 10, Operations: 600, Reads: true, Seed: seed,
			Roles:  roles,
			Faults: sim.Faults{Loss: 0.05}, SkipValidation: true}
		o, files, err := s.Save(t.TempDir(), "")
		require.NoError(t, err)
		require.Equal(t, sim.ReadsSeeAll, o.Property())
		if o.Report.Passed() {
			linearizable++
		}
		read := o.History.Events[len(o.History.Events)-1]
		require.NotZero(t, read.Before, "the run ends with the response to the read")
		request := fmt.Sprintf(`"Metadata":"client %d seq %d `, read.Client, read.Seq)
		requireOnPage := func() {
			text, err := os.ReadFile(files.HTML)
			require.NoError(t, err)
			require.True(t, strings.Contains(string(text), request), "seed %d", seed) // Contains would print the page
		}
		requireOnPage()

		o.KeepGoing = true // as in a scenario, whose findings have events, but no times
		_, err = o.save(files)
		require.NoError(t, err)
		requireOnPage()
	}
	require.Positive(t, linearizable)
}
