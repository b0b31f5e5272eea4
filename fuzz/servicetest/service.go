// Package servicetest tests a replicated service: its state machine, and the handlers around it.
//
// Describe the state machine and its commands in a [Service], and pass that to [Test], [Fuzz] and
// [FuzzCommands]:
//
//	var service = servicetest.Service[*counter]{
//		New:     func() *counter { return new(counter) },
//		Command: func(s *servicetest.Source, _ *counter) string { return strconv.Itoa(s.IntN(10)) },
//		Query:   func(*servicetest.Source, *counter) string { return "sum" },
//		Strict:  true,
//	}
//
//	func TestCounter(t *testing.T) { servicetest.Test(t, service) }
//	func FuzzCounter(f *testing.F) { servicetest.Fuzz(f, service) }
//
// [StartCluster] starts real members for the tests of your handlers. The guide is
// docs/library/testing.md.
package servicetest

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"multipaxos/impl/machinecheck"
	"multipaxos/impl/machinecheck/replicas"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A Service describes a state machine of type M, and what its clients send. Its functions must be
// deterministic, keep no state between calls, and neither change nor retain the machines they get.
type Service[M paxos.StateMachine] struct {
	// New returns a machine in its initial state. Many nodes of a test share a process, so it must
	// return a new state each time, even if the application has only one.
	New func() M

	// Command draws an input for Apply. It may look at the state, for example for a token to
	// release. As with real clients, the command may then be lost, repeated, or applied to
	// another state.
	Command func(s *Source, state M) string

	// Query draws an input for Read. It is required if, and only if, M is a paxos.Reader.
	Query func(s *Source, state M) string

	// Invariant, if not nil, judges each command by its output, and by the states before and after it.
	Invariant func(before, after M, command, output string) error

	// Model, if set, judges the output of each command and query, in the order of their execution.
	// Its inputs and outputs are strings. If M has versions, it describes the highest.
	Model porcupine.Model

	// Seeds is the number of seeds that Test runs. Zero means 10.
	Seeds int

	// Strict is your promise that the test keeps two conditions, which allows further checks:
	//
	//   - Its setup may run in several processes at once, and gives the same machine in each. Child
	//     processes then also run if the package has a TestMain or M has a Close method, and are
	//     not confined to a directory of their own. The test fails if a child cannot start, or has
	//     other results for any reason, such as a hash seed of the process.
	//   - The Invariant reads only what is replicated, and what Restore derives from that. It then
	//     also sees restored machines.
	//
	// A child is the test binary, with your own flags as you typed them. With Strict, it runs
	// TestMain, and the test up to its call of Test, but no other test. It has its own TMPDIR, and
	// is killed when Test returns, without any cleanup.
	//
	// Without Strict, a child starts in a directory that has only a copy of testdata, or of a part
	// of it. Only Landlock, Linux's sandbox for processes, keeps the child from writing elsewhere.
	// So if an init function or the test does something that must not happen twice, move that to
	// TestMain.
	//
	// Children repeat the commands on different fake clocks, and in another time zone. If that
	// check is lost, Test still notices an Apply that stores the current time in seconds, but not
	// one that only compares a value with time.Now. These styles of test lose the check:
	//
	//   - The test has a TestMain or a machine with Close, or needs a relative path outside
	//     testdata. With Strict, the check works.
	//   - Under Landlock, the test connects by TCP, even to its own httptest server, or writes to a
	//     fixed absolute path. With Strict, the check works.
	//   - The test has a random name, is a benchmark, or runs under Ginkgo. With Strict, it fails
	//     with "no verdict".
	//   - The test needs what an earlier test or subtest has set up. A child may then also check a
	//     differently configured machine. With Strict, the test fails, and names the setup.
	//   - Apply waits for a goroutine of the setup, or hands it a channel, as some libraries for
	//     metrics do. That loses only the fake clocks, but does so even with Strict.
	Strict bool
}

// A Source has the random numbers and the time from which a command or a query is drawn.
type Source struct {
	*rand.Rand

	// Now is the client's clock. It begins in the year 2050, and moves before each draw: by
	// milliseconds in some runs and by days in others, and sometimes backward, as clocks differ.
	Now time.Time
}

// Pick returns one of the values at random.
func (s *Source) Pick(values ...string) string { return values[s.IntN(len(values))] }

// epoch lies between the two fake clocks of package replicas, so that a machine which compares
// the time in a command with its own clock gives two results.
var epoch = time.Date(2050, time.January, 1, 0, 0, 0, 0, time.UTC)

// paces are the longest steps of Source.Now. Leases may last for any time, and must sometimes
// expire.
var paces = []time.Duration{2 * time.Second, 20 * time.Second, 50 * time.Millisecond, 5 * time.Second,
	3 * time.Minute, time.Hour, 48 * time.Hour}

// A tester is a Service without its type parameter.
type tester struct {
	checker        machinecheck.Checker
	command, query func(*Source, paxos.Machine) string // query may be nil
	model          porcupine.Model
	replicas       *replicas.Set
	previous       string // the test binary of the last release, or ""
	oldRecords     bool   // the upgrade is also tested on records of dropped versions
}

// open returns a tester with its replicas, which the caller must close. It returns nil in a child
// process that is meant for another call.
func (s Service[M]) open(test testing.TB) *tester {
	test.Helper()
	t := s.tester()
	t.replicas = replicas.Open(test, replicas.Config{Checker: t.checker, Strict: s.Strict,
		Draw: func(seed uint64) ([]machinecheck.Step, error) { return t.draw(seed, 0) }})
	if t.replicas == nil {
		return nil
	}
	isCloser, err := s.validate()
	if err != nil {
		test.Fatalf("servicetest: %v", err)
	}
	t.checker.Reused = !isCloser // a member never uses a machine again that it has closed
	if isCloser && !s.Strict {
		t.replicas.Forbid(errors.New("the machine has Close; set Strict if it may run in a child process"))
	}
	return t
}

func (t *tester) close(test testing.TB) {
	test.Helper()
	for _, gap := range t.replicas.Close() {
		test.Logf("%s", gap)
	}
}

// validate checks the fields of the Service, and reports whether the machine has a Close method.
func (s Service[M]) validate() (isCloser bool, err error) {
	if s.New == nil || s.Command == nil {
		return false, errors.New("the Service needs New and Command")
	}
	var sample any = s.New()
	closer, isCloser := sample.(io.Closer)
	if isCloser {
		defer closer.Close()
	}

	hasStep := s.Model.Step != nil || s.Model.StepContext != nil
	switch _, isReader := sample.(paxos.Reader); {
	case isReader && s.Query == nil:
		return false, fmt.Errorf("%T has a method Read, so the Service needs Query", sample)
	case !isReader && s.Query != nil:
		return false, fmt.Errorf("the Service has Query, but %T has no method Read(string) string", sample)
	case hasStep != (s.Model.Init != nil):
		return false, errors.New("the Model needs Init and Step")
	case s.Model.PartitionEvent != nil && s.Model.Partition == nil:
		return false, errors.New("the Model needs Partition in place of PartitionEvent")
	case s.Seeds < 0:
		return false, fmt.Errorf("the Service has %d Seeds: the number must not be negative", s.Seeds)
	}
	return isCloser, nil
}

// tester converts the Service. It must create no machine, because it runs before replicas.Open.
func (s Service[M]) tester() *tester {
	t := &tester{
		checker: machinecheck.Checker{
			New:               func() paxos.Machine { return s.New() },
			NoPanics:          true,
			RestoredInvariant: s.Strict,
		},
		command: func(source *Source, m paxos.Machine) string { return s.Command(source, m.(M)) },
		model:   s.Model,
	}
	if s.Query != nil {
		t.query = func(source *Source, m paxos.Machine) string { return s.Query(source, m.(M)) }
	}
	if s.Invariant != nil {
		t.checker.Invariant = func(before, after paxos.Machine, command, output string) error {
			return s.Invariant(before.(M), after.(M), command, output)
		}
	}
	if s.Model.Init != nil {
		t.checker.Model = func(steps []machinecheck.Step) int { return t.runModel(steps, func(int, any) {}) }
	}
	return t
}

// lengths are those of the sequences of one seed. The first is also run on servers. The others are
// for the mistakes that show only while the state is nearly empty.
var lengths = []int{250, 25, 25}

// largeSequence is the number of the sequence that fills a large state.
var largeSequence = len(lengths)

// maxInput leaves room for the name that the simulator adds to a command.
const maxInput = member.MaxCommand - 64

// generator returns a function that draws the steps of one sequence of a seed.
func (t *tester) generator(seed uint64, sequence int) func(paxos.Machine) machinecheck.Step {
	source := &Source{Rand: rand.New(rand.NewPCG(seed, uint64(sequence))), Now: epoch}
	pace := paces[(seed+uint64(sequence))%uint64(len(paces))]
	if sequence == largeSequence {
		pace = slices.Min(paces) // so that few entries expire, and the run does not last for centuries
	}
	commands := 0
	return func(m paxos.Machine) machinecheck.Step {
		source.Now = source.Now.Add(time.Duration(source.Int64N(int64(pace))) - pace/8)
		if t.query != nil && commands > 0 && source.IntN(3) == 0 {
			return machinecheck.Step{Kind: machinecheck.Read, Input: t.query(source, m)}
		}
		commands++
		return machinecheck.Step{Kind: machinecheck.Apply, Input: t.command(source, m)}
	}
}

// draw returns one of the sequences of a seed.
func (t *tester) draw(seed uint64, sequence int) ([]machinecheck.Step, error) {
	steps, err := t.checker.Draw(lengths[sequence], t.generator(seed, sequence))
	for _, step := range steps {
		if len(step.Input) > maxInput {
			return nil, fmt.Errorf("the generator has drawn an input of %d bytes; the limit is %d", len(step.Input), maxInput)
		}
	}
	return steps, err
}
