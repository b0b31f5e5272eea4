package sampler

import (
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/checker/predicate"
	"multipaxos/fuzz/runs"
	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

// neverSampled gives the reason for each thing that the samplers leave out.
var neverSampled = map[string]string{
	"option Seed":            "it draws the clients' operations, which Calls gives instead",
	"option Roles":           "a property is about the real roles",
	"option SkipValidation":  "the states come from trace validation",
	"option SkipExplanation": "it only shortens a report",
	"option Watchdog":        "it only limits the time of a step",
	"option HealWithin":      "it only shortens the wait for a stuck run",
	"option CheckArgument":   "it only adds checks, and changes no run",
	"option Until":           "it only ends a run",
	"option StopAfterEvent":  "it only ends a run",
	"option KeepGoing":       "it only matters after a built-in invariant is violated",
	"option HarmOnly":        "like KeepGoing",
	"option Dropped":         "like KeepGoing",
	"option Probe":           "it checks progress, which is no property of a state or step",
	"option ProbeEvery":      "like Probe",
	"option ProbeEndless":    "like Probe",
	"option CompareMachines": "like CheckArgument",
	"option SearchTimeout":   "it only limits the time of Porcupine's search",
	"option maxSteps":        "it only ends a run",
	"option Progress":        "it only observes a run",
	"option Record":          "like Progress",
	"option RecordEvents":    "like Progress",
	"option NewScheduler":    "a finished run has the acts that its scheduler chose",
	"option Source":          "only a random run has it, and this test counts lists of acts",
	"option Faults":          "like Source",
	"option Swarm":           "like Source",
	"option WorstCase":       "like Source",
	"option Choices":         "like Source",
}

// A census is a Watcher that notes the actions and the types of messages of one run.
type census struct {
	seen       map[string]bool
	disks      map[paxos.Address][]paxos.DiskID // of each start of a node
	askedAhead map[[2]uint64]bool               // by node and number
}

func (c *census) End(uint64) (string, uint64) { return "", 0 }

func (c *census) Step(e *trace.Event, _ *model.Node, _ predicate.Log) {
	c.seen["action "+c.action(e)] = true
	for _, m := range e.Sent {
		c.seen["message "+reflect.TypeOf(m.Message).Name()] = true
	}
}

// action returns the specification's name for the action of a step.
func (c *census) action(e *trace.Event) string {
	read := [2]uint64{uint64(e.Node), e.Read}
	switch {
	case e.Timer != nil:
		return "Fire" + e.Action
	case e.Action == "RequesterSendInvoke":
		return "Invoke"
	case e.Action == trace.AskAhead:
		c.askedAhead[read] = true
	case e.Action == trace.BeginRead && c.askedAhead[read]:
		return "ResumeRead"
	case e.Action == trace.BeginRead:
		return "Read"
	case e.Action == trace.Start:
		return c.start(e.Node, e.Durable.Disk)
	}
	return e.Action
}

func (c *census) start(node paxos.Address, disk paxos.DiskID) string {
	earlier := c.disks[node]
	c.disks[node] = append(earlier, disk)
	switch {
	case len(earlier) == 0:
		return "Init"
	case earlier[len(earlier)-1] == disk:
		return "CrashRestart"
	case slices.Contains(earlier, disk):
		return "ReturnRestart"
	}
	return "WipeRestart"
}

// A property that is false only with something that no run has would hold for ever.
func TestLongSamplersUseEveryOptionActionAndMessage(t *testing.T) {
	testenv.Need(t, testenv.CI)
	seen := map[string]bool{}
	watcher := func(trace.Header) predicate.Watcher {
		return &census{seen: seen, disks: map[paxos.Address][]paxos.DiskID{}, askedAhead: map[[2]uint64]bool{}}
	}
	isGroup := func(f reflect.StructField) bool { return f.Anonymous } // its fields are listed too
	options := slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[runs.Run]()), isGroup)
	random := rand.New(rand.NewPCG(1, 0))
	for i := range 20 * len(Samplers) {
		o, err := Samplers[i%len(Samplers)](random, watcher)
		require.NoError(t, err)
		for _, option := range options {
			if !o.IsRandom() && !reflect.ValueOf(o.Run).FieldByIndex(option.Index).IsZero() {
				seen["option "+option.Name] = true
			}
		}
	}

	var all []string
	for _, option := range options {
		all = append(all, "option "+option.Name)
	}
	for _, action := range model.Actions {
		all = append(all, "action "+action.Name)
	}
	for name := range trace.Messages() {
		all = append(all, "message "+name)
	}
	for _, name := range all {
		if reason, ok := neverSampled[name]; ok {
			assert.False(t, seen[name], "the %s occurs, so remove its reason: %s", name, reason)
		} else {
			assert.True(t, seen[name], "no run has the %s: draw it in sample.go, or give a reason", name)
		}
	}
}

// Otherwise a rare slow election would end a search for violations of the user's properties.
func TestSamplersAllowTheWorstCase(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	short, err := SampleShort(runs.Run{Source: runs.FromSeed, Nodes: 2}, random, nil)
	require.NoError(t, err)
	long, err := SampleSoak(random, nil)
	require.NoError(t, err)
	assert.True(t, short.WorstCase && long.WorstCase)
}
