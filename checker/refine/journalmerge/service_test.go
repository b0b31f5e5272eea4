package journalmerge

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/draw"
	"multipaxos/impl/batch"
	"multipaxos/impl/member/fullsim"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/testenv"
)

// serviceTrace translates a run of the full-node simulator into events of
// spec/service/ServiceTrace.tla.
type serviceTrace struct {
	events   []string
	numbers  []uint64          // all request IDs and sequence numbers, sorted; TLC has 32-bit integers
	sessions map[uint64]int    // in order of opening
	opener   map[uint64]string // the input that stands for the call that opened a session
	inputs   map[string]string // the first one with each name
}

func (s *serviceTrace) add(action, format string, args ...any) {
	s.events = append(s.events, fmt.Sprintf(`[action |-> %q, %s]`, action, fmt.Sprintf(format, args...)))
}

func (s *serviceTrace) number(n uint64) int {
	i, _ := slices.BinarySearch(s.numbers, n)
	return i
}

func (s *serviceTrace) session(id uint64) string {
	return fmt.Sprintf("<<0, %d>>", cmp.Or(s.sessions[id], -1))
}

func (s *serviceTrace) command(session, seq uint64, input string) string {
	if session == 0 {
		return fmt.Sprintf("[session |-> NoSession, seq |-> 0, input |-> %q]", input)
	}
	name, _, _ := strings.Cut(input, " ")
	if first, ok := s.inputs[name]; !ok {
		s.inputs[name] = input
	} else if input != first { // a key is reused for a nearly equal command
		name += " changed"
	}
	return fmt.Sprintf("[session |-> %s, seq |-> %d, input |-> %q]", s.session(session), s.number(seq), name)
}

// serviceEvents returns all calls, then the log, then all responses. The specification lets a call
// wait arbitrarily long for its response, so this order loses nothing.
func serviceEvents(t *testing.T, r *recorded) (events []string, responses int) {
	log, err := r.replayLog(r.newMachine().(*batch.Machine), func(paxos.Slot) {})
	require.NoError(t, err)
	s := &serviceTrace{numbers: []uint64{0}, sessions: map[uint64]int{}, opener: map[uint64]string{},
		inputs: map[string]string{}}
	for _, e := range log {
		s.numbers = append(s.numbers, e.Seq, e.Low)
		if id, _ := strconv.ParseUint(e.Output, 10, 64); e.Session == 0 {
			s.sessions[id] = len(s.sessions) + 1
			s.opener[id] = fmt.Sprint("open ", s.sessions[id])
		}
	}
	calls := slices.DeleteFunc(slices.Clone(r.calls), func(c *call) bool { return c.Query })
	for _, c := range calls {
		if s.numbers = append(s.numbers, c.RequestID); c.response != nil {
			s.numbers = append(s.numbers, c.response.Seq)
		}
	}
	slices.Sort(s.numbers)
	s.numbers = slices.Compact(s.numbers)

	var returns []func()
	for _, c := range calls {
		// Only a response records the key. Without one, any entry with this input may be the
		// call's.
		command := s.command(0, 0, "no effect")
		if i := slices.IndexFunc(log, func(e entry) bool { return e.Applies() && e.Input == c.Input }); i >= 0 {
			command = s.command(log[i].Session, log[i].Seq, c.Input)
		}
		if r := c.response; r != nil {
			command = s.command(r.Session, r.Seq, c.Input)
			result := fmt.Sprintf("Rejected(%q)", batch.Status(r.Status))
			unpadded := strings.TrimLeft(r.Output, ".")
			if id, _ := strconv.ParseUint(r.Output, 10, 64); r.Session == 0 {
				command = s.command(0, 0, s.opener[id])
				result = fmt.Sprintf("Executed(%q, %s)", s.opener[id], s.session(id))
			} else if position, name, _ := strings.Cut(unpadded, " "); isExecuted(batch.Status(r.Status)) {
				result = fmt.Sprintf("Executed(%q, %s)", name, position)
			}
			if r.Output != paxos.MachineFailed { // which names no command
				returns = append(returns, func() {
					s.add("Return", "member |-> %d, id |-> %d, result |-> %s", c.node, s.number(c.RequestID), result)
				})
			}
		}
		s.add("Submit", "member |-> %d, id |-> %d, command |-> %s", c.node, s.number(c.RequestID), command)
	}
	for _, e := range log {
		if id, _ := strconv.ParseUint(e.Output, 10, 64); e.Session == 0 {
			// Members open their own sessions without a call, and a retried call opens a second
			// one.
			command := s.command(0, 0, s.opener[id])
			s.add("Submit", "member |-> 0, id |-> %d, command |-> %s", s.sessions[id], command)
			s.add("Commit", "low |-> 0, command |-> %s", command)
		} else if e.Applies() {
			s.add("Commit", "low |-> %d, command |-> %s", s.number(e.Low), s.command(e.Session, e.Seq, e.Input))
		} else {
			continue // a control entry changes no result of this state machine
		}
		s.add("Execute", "member |-> 0")
	}
	for _, add := range returns {
		add()
	}
	return s.events, len(returns)
}

// acceptedEvents returns how many of the events are steps of spec/service/Service.tla.
func acceptedEvents(t *testing.T, events []string) int {
	testenv.NeedTLC(t)
	dir := t.TempDir()
	module, config := filepath.Join(dir, "Run.tla"), filepath.Join(dir, "Run.cfg")
	require.NoError(t, os.WriteFile(module, fmt.Appendf(nil,
		"---- MODULE Run ----\nEXTENDS ServiceTrace\nRunMembers == 0 .. 9\nRunEvents == <<\n%s>>\n====\n",
		strings.Join(events, ",\n")), 0o644))
	require.NoError(t, os.WriteFile(config, fmt.Appendf(nil, `INIT TraceInit
NEXT TraceNext
CONSTANTS Members <- RunMembers Events <- RunEvents MaxSessions = %d Bug = "none"
INVARIANT OwnResponse
`, batch.MaxSessions), 0o644))
	library, err := filepath.Abs(testenv.Path("spec/service"))
	require.NoError(t, err)
	r, err := tlc.Run(t.Context(), tlc.Model{Module: module, Config: config, Workers: 1, Short: true,
		Defines: []string{"TLA-Library=" + library}})
	require.NoError(t, err)
	require.Equal(t, tlc.Passed, r.Verdict, "%s", draw.Changes(r.Counterexample()))
	return int(r.Distinct) - 1
}

func simulatedCalls(t *testing.T, seed uint64) *recorded {
	o := fullsim.Random(seed) // every tenth is small and traceable
	o.Journal = filepath.Join(t.TempDir(), "journals")
	o.Commands, o.Sustain = min(o.Commands, 60), 0
	o.VariedOutputs = false // serviceEvents needs the position and the name in each output
	o.Faults = slices.DeleteFunc(o.Faults, func(f fullsim.Fault) bool {
		return f.Kind == fullsim.Flood || f.Kind == fullsim.Restore // see TestLongOperationsRefineService
	})
	_, err := fullsim.Run(o)
	require.NoError(t, err)
	result, err := Dir(o.Journal, io.Discard, Options{})
	require.NoError(t, err)
	require.Nil(t, result.Wrong)
	require.Empty(t, result.Partial)
	return result.recorded
}

func validateService(t *testing.T, seed uint64) {
	events, responses := serviceEvents(t, simulatedCalls(t, seed))
	require.Positive(t, responses, "seed %d", seed)
	require.Less(t, len(events), 5000, "seed %d is too long for TLC", seed)
	t.Logf("seed %d: %d events, %d responses", seed, len(events), responses)
	if n := acceptedEvents(t, events); n < len(events) {
		t.Fatalf("seed %d: event %d is not a step of spec/service/Service.tla: %s", seed, n+1, events[n])
	}
}

func TestSimulatedRunRefinesService(t *testing.T) { validateService(t, 10) }

var serviceRuns = flag.Uint64("runs", 4, "number of runs that TestLongSimulatedRunsRefineService validates")

func TestLongSimulatedRunsRefineService(t *testing.T) {
	testenv.Need(t, testenv.CI)
	for i := range *serviceRuns {
		validateService(t, 20+10*i)
	}
}

func TestMutantsWithSwappedResponsesViolateService(t *testing.T) {
	testenv.Need(t, testenv.CI)
	r := simulatedCalls(t, 10)
	done := slices.DeleteFunc(slices.Clone(r.calls), func(c *call) bool {
		return c.Query || c.response == nil || c.response.Session == 0 || !strings.Contains(c.response.Output, " ") ||
			c.response.Output == paxos.MachineFailed
	})
	first, last := done[0].response, done[len(done)-1].response
	first.Output, last.Output = last.Output, first.Output
	events, _ := serviceEvents(t, r)
	n := acceptedEvents(t, events)
	require.Less(t, n, len(events))
	require.Contains(t, events[n], `"Return"`)
}
