package replicas

import (
	"fmt"
	"time"

	"multipaxos/impl/machinecheck"
)

// This file has the messages between a test and its child processes, which replay steps on the
// test's state machine, so that the test can compare their results.
//
// A child finds its job in the environment variable childVariable. It writes a greeting to
// descriptor 4, and then a response to each request on descriptor 3. All are JSON, with the
// machine's bytes in base64.
//
// Users keep the test binaries of their releases, so a parent must go on speaking every released
// format. testdata has a conversation in each.

const (
	childVariable = "SERVICETEST_CHILD"
	format        = 1

	requestDescriptor  = 3
	responseDescriptor = 4
)

// A job tells a child at which call of Open it stops running the test and begins to serve, and how
// it differs from its parent.
type job struct {
	Test string `json:"test"`
	Call int    `json:"call"` // the number of the call of Open within that test, from 1

	FakeClock bool `json:"fake_clock,omitzero"` // it runs on the clock of testing/synctest
	OtherPast bool `json:"other_past,omitzero"` // it first uses encoding/gob, which changes gob's output
}

// A greeting says that the child has reached its call of Open.
type greeting struct {
	Format     int `json:"format"`
	ZoneOffset int `json:"zone_offset"` // in seconds east of UTC
}

// A request has one field set.
type request struct {
	Versions bool           `json:"versions,omitzero"` // asks for the versions that the machine supports
	Draw     *uint64        `json:"draw,omitzero"`     // asks for the random steps of this seed
	Replay   *replayRequest `json:"replay,omitzero"`   // asks for the results of a script
}

type replayRequest struct {
	Version uint64  `json:"version"`
	Initial *[]byte `json:"initial,omitzero"`
	Steps   []step  `json:"steps"`
	clock
}

// A clock says how a fake clock moves. The zero value leaves it alone.
type clock struct {
	Late bool          `json:"late,omitzero"`    // it first advances by a century, to lateTime
	Tick time.Duration `json:"tick_ns,omitzero"` // it advances by this much before each step
}

// A response has the group of fields that belongs to its request: Versions, Draw or Replay.
type response struct {
	Lowest  uint64 `json:"lowest,omitzero"`
	Highest uint64 `json:"highest,omitzero"`

	Steps []step `json:"steps,omitzero"`

	Machine string   `json:"machine,omitzero"`
	Results []result `json:"results,omitzero"`
	Failure string   `json:"failure,omitzero"` // the rule that the machine has broken

	Error string `json:"error,omitzero"` // why the request could not be served
}

type step struct {
	Kind  string `json:"kind"`
	Input []byte `json:"input,omitempty"`
}

type result struct {
	Output []byte `json:"output,omitempty"`
	State  []byte `json:"state,omitempty"`
}

var kindNames = map[machinecheck.Kind]string{machinecheck.Apply: "apply", machinecheck.Read: "read",
	machinecheck.Upgrade: "upgrade", machinecheck.Restore: "restore"}

func encodeSteps(steps []machinecheck.Step) (encoded []step) {
	for _, s := range steps {
		encoded = append(encoded, step{kindNames[s.Kind], []byte(s.Input)})
	}
	return encoded
}

func decodeSteps(encoded []step) (steps []machinecheck.Step, err error) {
	kinds := map[string]machinecheck.Kind{}
	for kind, name := range kindNames {
		kinds[name] = kind
	}
	for _, s := range encoded {
		kind, ok := kinds[s.Kind]
		if !ok {
			return nil, fmt.Errorf("unknown kind of step %.40q", s.Kind)
		}
		steps = append(steps, machinecheck.Step{Kind: kind, Input: string(s.Input)})
	}
	return steps, nil
}
