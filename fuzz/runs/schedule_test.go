package runs

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs/faultyroles"
	"multipaxos/impl/sim"
	"multipaxos/internal/system/usage"
	"multipaxos/internal/testutil/saveas"
	"multipaxos/internal/testutil/testenv"
)

func mustPass(t *testing.T, s Run) *Outcome {
	t.Helper()
	o, err := s.Do(nil)
	require.NoError(t, err)
	require.Empty(t, o.Failure(), "%v", s)
	return o
}

// Empty input is a run without faults in which every call completes.
func TestEmptyInputRunsWithoutFaults(t *testing.T) {
	for _, palette := range []Palette{AllActs, diskActs, JoinActs} {
		require.Equal(t, sim.Step, palette[0])
		s := palette.Schedule(nil)
		o := mustPass(t, s)
		assert.Equal(t, s.Operations+s.Nodes, o.Answered)
		assert.Zero(t, o.Lost+o.Crashes+o.Partitions+o.Duplicated+o.Retried+o.Stats.Wiped)
	}
}

// Any bytes decode to a valid schedule, which survives a round trip through both encodings.
func TestScheduleRoundTrip(t *testing.T) {
	for seed := range uint64(300) {
		for _, palette := range []Palette{AllActs, diskActs, JoinActs} {
			s := palette.Schedule(faultyroles.RandomBytes(seed, int(seed)))
			require.NoError(t, s.Validate())
			require.Equal(t, s, palette.Schedule(palette.Bytes(s)))
			if slices.ContainsFunc(s.Acts, func(a sim.Act) bool { return a.Kind == sim.Return }) {
				require.Nil(t, AllActs.Bytes(s), "AllActs cannot encode Return")
			} else {
				require.Equal(t, s, AllActs.Schedule(AllActs.Bytes(s)))
			}
			again, err := ParseSchedule("text", s.String())
			require.NoError(t, err)
			require.Equal(t, s, again)
		}
	}
	assert.Nil(t, diskActs.Bytes(Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1,
		Acts: []sim.Act{{Kind: sim.Abandon}}}))
}

// Changing one byte of an act changes no other act.
func TestChangingOneByteChangesOneAct(t *testing.T) {
	b := faultyroles.RandomBytes(1, HeaderBytes+30*ActBytes)
	before := AllActs.Schedule(b)
	for i := HeaderBytes; i < len(b)-ActBytes; i++ { // the last act could become zero and be trimmed
		changed := bytes.Clone(b)
		changed[i]++
		after := AllActs.Schedule(changed)
		require.Len(t, after.Acts, len(before.Acts))
		for k := range before.Acts {
			if k != (i-HeaderBytes)/ActBytes {
				require.Equal(t, before.Acts[k], after.Acts[k])
			}
		}
	}
}

var schedules = flag.Uint64("schedules", 150, "number of schedules for TestRandomSchedulesPass")

// All random schedules pass, and together they inject each kind of fault.
func TestRandomSchedulesPass(t *testing.T) {
	total := SoakResult{Failures: map[string]int{}}
	for seed := range *schedules {
		s := AllActs.Schedule(faultyroles.RandomBytes(seed, 600))
		for k := range s.Acts {
			if k%4 != 0 {
				s.Acts[k] = sim.Act{}
			}
		}
		total.add(mustPass(t, s))
	}
	for name, count := range map[string]int{
		"abandoned": total.Total.Abandoned, "crashes": total.Total.Crashes, "torn steps": total.Total.TornSteps,
		"partitions": total.Total.Partitions, "no-ops": total.Total.Noops, "welcomes": total.Total.Welcomes,
	} {
		assert.Positive(t, count, name)
	}
}

// A schedule always gives the same run, with or without tracing.
func TestSchedulesAreDeterministic(t *testing.T) {
	seeds := uint64(20)
	if !testenv.AtLeast(testenv.CI) {
		seeds = 5 // the part "determinism" runs this twice under the race detector
	}
	for seed := range seeds {
		s := AllActs.Schedule(faultyroles.RandomBytes(seed, 400))
		var first, again bytes.Buffer
		traced, err := s.Do(&first)
		require.NoError(t, err)
		_, err = s.Do(&again)
		require.NoError(t, err)
		require.Equal(t, first.String(), again.String())
		require.Equal(t, traced.Stats, mustPass(t, s).Stats)
		text, err := s.Text()
		require.NoError(t, err)
		explained, err := ParseSchedule("explained", text)
		require.NoError(t, err)
		require.Equal(t, s, explained)
	}
}

// The pools and caches that runs share leak no state from one run into a later or a concurrent one.
func TestWorkersRunTheSameSchedules(t *testing.T) {
	const seeds = 20
	var traces [4][seeds]string
	var group sync.WaitGroup
	for worker := range traces {
		group.Go(func() {
			for _, seed := range rand.New(rand.NewPCG(uint64(worker), 0)).Perm(seeds) {
				var traced strings.Builder
				_, err := AllActs.Schedule(faultyroles.RandomBytes(uint64(seed), 300)).Do(&traced)
				assert.NoError(t, err)
				traces[worker][seed] = traced.String()
			}
		})
	}
	group.Wait()
	for _, others := range traces[1:] {
		require.True(t, traces[0] == others) // Equal would print all traces
	}
	require.NotEqual(t, traces[0][0], traces[0][1])
}

// The requests of a client do not depend on the other clients.
func TestOperationsDoNotDependOnSchedule(t *testing.T) {
	asked := func(acts ...sim.Act) map[uint64][]string {
		s := Run{Machine: "kv", Nodes: 3, Clients: 3, Operations: 12, Seed: 5, Acts: acts}
		list := map[uint64][]string{}
		for _, op := range mustPass(t, s).History.Operations() {
			list[op.Client] = append(list[op.Client], op.Input)
		}
		return list
	}
	calm, rough := asked(), asked(make([]sim.Act, 30)...)
	require.Equal(t, calm, rough)
	rough = asked(sim.Act{Kind: sim.Kill}, sim.Act{}, sim.Act{Kind: sim.Turn, Which: 2},
		sim.Act{Kind: sim.Turn, Which: 1})
	for client, list := range calm {
		n := min(len(list), len(rough[client]))
		require.Equal(t, list[:n], rough[client][:n])
	}
}

func TestParseRejectsInvalidSchedules(t *testing.T) {
	good := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 4, Acts: []sim.Act{{}, {Kind: sim.Kill}}}.String()
	_, err := ParseSchedule("f", good)
	require.NoError(t, err)
	for want, edit := range map[string][2]string{
		`f:1: expected "schedule 1", got "schedule 2"`:                          {"schedule 1", "schedule 2"},
		`f: unknown state machine "vk"`:                                         {"kv", "vk"},
		`f:3: expected nodes, got "clients 1"`:                                  {"nodes 3\n", ""},
		`f:3: nodes must be a non-negative number, not "3x"`:                    {"nodes 3", "nodes 3x"},
		`f: nodes must be between 1 and 7, not 8`:                               {"nodes 3", "nodes 8"},
		`f:8: seed 65536 exceeds 65535`:                                         {"seed 0", "seed 65536"},
		`f:9: the position of an act must be a non-negative number, not "kill"`: {"2 kill", "kill"},
		`f:9: unknown act `:                                                     {"kill", "die"},
		`f:9: "step 0" is the default act; leave the line out`:                  {"kill 0 0", "step 0"},
		`f:9: position must be between 1 and 8192, not 8193`:                    {"2 kill", "8193 kill"},
		`f:10: position must be between 3 and 8192, not 2`:                      {"2 kill 0 0\n", "2 kill 0 0\n2 kill 0 0\n"},
		`f:9: unexpected end of file`:                                           {"end\n", ""},
		`f:11: unexpected "end" after the end`:                                  {"end\n", "end\nend\n"},
		`f:10: the position of an act must be a non-negative number, not "en"`:  {"end\n", "en"},
	} {
		_, err := ParseSchedule("f", strings.Replace(good, edit[0], edit[1], 1))
		require.ErrorContains(t, err, want)
	}
	_, err = ParseSchedule("f", "")
	require.EqualError(t, err, "f:1: schedule is empty")
	_, err = Run{}.Do(nil)
	require.EqualError(t, err, "nodes must be between 1 and 7, not 0")
}

func benchmarkSchedules(b *testing.B, operations, acts int, checks func(*Run)) {
	start := usage.Self().CPU
	for i := range b.N {
		s := AllActs.Schedule(faultyroles.RandomBytes(uint64(i), HeaderBytes+acts*ActBytes))
		s.Nodes, s.Operations = 3, operations
		checks(&s)
		if _, err := s.Do(nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.N)/(usage.Self().CPU-start).Seconds(), "schedules/cpu-s")
}

// BenchmarkSchedule measures the cost of each check: invariants alone, linearizability, trace
// validation, and all together.
func BenchmarkSchedule(b *testing.B) {
	for _, size := range []struct{ operations, acts int }{{5, 60}, {30, 200}} {
		for name, checks := range map[string]func(*Run){
			"invariants": func(s *Run) { s.SkipLinearizability, s.SkipValidation = true, true },
			"histories":  func(s *Run) { s.SkipValidation = true },
			"validator":  func(s *Run) { s.SkipLinearizability = true },
			"all":        func(s *Run) {},
		} {
			b.Run(fmt.Sprintf("operations=%d/%s", size.operations, name), func(b *testing.B) {
				benchmarkSchedules(b, size.operations, size.acts, checks)
			})
		}
	}
}

// A run that exceeds its budget of steps or of virtual time ends with a violation that says so.
func TestBudgetsAreReported(t *testing.T) {
	s := AllActs.Schedule(faultyroles.RandomBytes(1, 400))
	o, err := s.Trial(&follower{acts: s.Acts}, 50).Do(nil)
	require.NoError(t, err)
	require.Equal(t, "Budget", o.Property())
	require.LessOrEqual(t, o.Steps, 51)

	s.Acts, s.Roles, s.SkipValidation = nil, votingBelow(1), true
	o, err = s.Do(nil)
	require.NoError(t, err)
	require.Equal(t, "Liveness", o.Property())
	require.Less(t, o.Virtual, 2*sim.HealBound+5*time.Second, "one bound for open calls, and one for recovery")
	require.Less(t, o.Steps, Budget/10)
}

// People edit schedules, so the parser tolerates comments, white space and other line endings.
func TestParseScheduleToleratesEditors(t *testing.T) {
	want := Run{Machine: "kv", Nodes: 3, Clients: 2, Operations: 4,
		Acts: []sim.Act{{}, {Kind: sim.Kill}}}.Canonical()
	good := want.String()
	variants := map[string]string{
		"blank lines":      strings.ReplaceAll(good, "\n", "\n\n"),
		"comments":         "# mine\n" + strings.ReplaceAll(good, "\n", "\t# why\n  # a line\n"),
		"indentation":      "\t" + strings.ReplaceAll(good, "\n", " \n\t  "),
		"no last newline":  strings.TrimSuffix(good, "\n"),
		"columns":          strings.ReplaceAll(good, " ", " \t "),
		"a leading zero":   strings.Replace(good, "nodes 3", "nodes 003", 1),
		"a comment at end": good + "# that is all",
	}
	maps.Copy(variants, saveas.Variants(good))
	for name, text := range variants {
		require.NotEqual(t, good, text, name)
		read, err := ParseSchedule("f", text)
		require.NoError(t, err, name)
		require.Equal(t, want, read, name)
	}
}

// The fuzzer found these schedules. Each begins with a comment that says why it is hard.
func TestHardSchedulesPass(t *testing.T) {
	for _, name := range []string{"fenced-campaign", "forgotten-admission", "lone-learner", "removed-behind"} {
		s, err := ReadRun("testdata/" + name + ".txt")
		require.NoError(t, err)
		o, err := s.Do(nil)
		require.NoError(t, err)
		assert.Empty(t, o.Failure(), name)
	}
}

func TestOptionalNumbersSurviveText(t *testing.T) {
	s := Run{Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Alpha: 2, Joiners: 1, Sessions: 3, Reads: true}
	again, err := ParseSchedule("s", s.String())
	require.NoError(t, err)
	assert.Equal(t, s, again)
	assert.Nil(t, AllActs.Bytes(s))
	_, err = ParseSchedule("s", strings.Replace(s.String(), "joiners 1", "joiners 3", 1))
	assert.EqualError(t, err, "s: joiners must be between 0 and 2, not 3")

	r := Run{Source: FromChoices, Machine: "kv", Nodes: 3, Clients: 1, Operations: 1, Sessions: 2}
	text, err := r.Text()
	require.NoError(t, err)
	parsed, err := ParseRun("r", text, 1)
	require.NoError(t, err)
	assert.Equal(t, r, parsed)
}
