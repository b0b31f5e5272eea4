package replicas

import (
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"multipaxos/impl/machinecheck"
)

// This file is the child's side of package replicas.
//
// A child is a test binary that its parent has started, to replay steps on the test's state
// machine. It runs the test up to the call of Open, and then serves its parent's requests; see
// protocol.go. It never returns to its test, whose cleanup might delete what the parent still uses.
// Its fake clock, if it has one, is that of a bubble: a group of goroutines under testing/synctest.

var (
	ownJob   *job // nil unless this process is a child
	requests = make(chan request, 1)
)

// A child listens before TestMain runs, so that it ends with its parent even if that blocks.
func init() {
	var j job
	if json.Unmarshal([]byte(os.Getenv(childVariable)), &j) != nil {
		return
	}
	ownJob = &j
	_ = os.Unsetenv(childVariable) // the programs that the test starts are no replicas
	hideDescriptors()
	go func() {
		for decoder := json.NewDecoder(os.NewFile(requestDescriptor, "requests")); ; {
			var r request
			if decoder.Decode(&r) != nil {
				killGroup(os.Getpid())
				os.Exit(1)
			}
			requests <- r
		}
	}()
}

type server struct {
	Config
	progress machinecheck.Progress
	busy     atomic.Bool // it is serving a request
	pausing  atomic.Bool // it is waiting for its fake clock to advance
}

func serve(c Config) {
	s := &server{Config: c}
	responses := json.NewEncoder(os.NewFile(responseDescriptor, "responses"))
	_, offset := time.Now().Zone()
	loop := func(*testing.T) {
		for err := responses.Encode(greeting{format, offset}); err == nil; {
			r := <-requests
			s.busy.Store(true)
			response := s.respond(r)
			s.busy.Store(false)
			err = responses.Encode(response)
		}
		os.Exit(1)
	}

	go s.watch()
	if ownJob.OtherPast {
		useGobNumbers()
	}
	// A machine that calls t.Fatal ends its goroutine, which therefore is not that of the test.
	go func() {
		if !ownJob.FakeClock {
			loop(nil)
		}
		// Go ends a process in which a channel leaves its bubble. There is only one bubble, so that a
		// machine may keep channels in global variables and pools.
		synctest.Test(new(testing.T), loop)
	}()
	select {}
}

// useGobNumbers makes gob give other numbers to the machine's types than in the parent, as on a node
// that has encoded something else first.
func useGobNumbers() {
	const types = 100 // more than a generator is likely to have used
	for n := range types {
		_ = gob.NewEncoder(io.Discard).EncodeValue(reflect.Zero(reflect.ArrayOf(n, reflect.TypeFor[complex64]())))
	}
}

func (s *server) respond(r request) (response response) {
	var err error
	switch {
	case r.Versions:
		response.Lowest, response.Highest = s.Checker.Versions()
	case r.Draw != nil && s.Draw != nil:
		s.busy.Store(false) // Draw has its own watchdog, so watch must not time it
		var steps []machinecheck.Step
		steps, err = s.Draw(*r.Draw)
		response.Steps = encodeSteps(steps)
	case r.Replay != nil:
		response, err = s.replay(r.Replay)
	default:
		err = errors.New("unknown request")
	}
	if err != nil {
		response.Error = err.Error()
	}
	return response
}

func (s *server) replay(r *replayRequest) (response response, err error) {
	script := machinecheck.Script{Version: r.Version}
	if script.Steps, err = decodeSteps(r.Steps); err != nil {
		return response, err
	}
	if r.Initial != nil {
		script.Initial = new(string(*r.Initial))
	}
	if r.Late { // advance the fake clock by a century first
		s.pause(time.Until(lateTime))
	}
	transcript := s.Checker.ReplayUnwatched(script, &s.progress, func() { s.pause(r.Tick) })
	response.Machine, response.Failure = transcript.Machine, transcript.Failure
	for _, r := range transcript.Results {
		response.Results = append(response.Results, result{[]byte(r.Output), []byte(r.State)})
	}
	return response, nil
}

func (s *server) pause(d time.Duration) {
	s.pausing.Store(d > 0)
	time.Sleep(d)
	s.pausing.Store(false)
}

// exitSlowClock is the exit code of a child whose fake clock hardly advances. Either it has to fire a
// ticker very often, or a goroutine waits for something outside the bubble.
const exitSlowClock = 75

// watch ends a child that is stuck. It looks at the progress periodically and counts those looks,
// because a single long timeout would also expire if the process were suspended.
func (s *server) watch() {
	const (
		lookPeriod   = 100 * time.Millisecond
		blockedLooks = 300
		// Waiting for the fake clock may take freeLooks looks, plus pauseRatio times as many as the
		// machine's own work has taken.
		freeLooks, pauseRatio = 10, 3
	)
	var seen uint64
	var idleLooks, pausing, working int // the looks since the last progress, during pauses, and during work
	for range time.Tick(lookPeriod) {
		if steps := s.progress.Steps(); steps != seen || !s.busy.Load() {
			seen, idleLooks = steps, 0
		}
		if s.pausing.Load() {
			pausing++
		} else if s.busy.Load() {
			working++
		}
		if pausing > freeLooks+pauseRatio*working {
			os.Exit(exitSlowClock)
		}
		if idleLooks++; idleLooks > blockedLooks {
			fmt.Fprintf(os.Stderr, "\nfatal error: the state machine has stood still for %v\n", blockedLooks*lookPeriod)
			os.Exit(1)
		}
	}
}
