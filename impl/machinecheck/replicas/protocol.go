package replicas

import (
	"fmt"
	"time"

	"multipaxos/impl/machinecheck"
)

// A child finds its job in childVariable. It writes a greeting to descriptor 4, and then a response
// to each request on descriptor 3. All are JSON, with the machine's bytes in base64.
//
// Users keep the test binaries of their releases, so a parent must go on speaking every released
// format. testdata has a conversation in each.
const (
	childVariable = "SERVICETEST_CHILD"
	format        = 1

	requestDescriptor  = 3
	responseDescriptor = 4
)

type job struct {
	Test string `json:"test"`
	Call int    `json:"call"` // of Open within that test, from 1

	FakeClock bool `json:"fake_clock,omitzero"`
	OtherPast bool `json:"other_past,omitzero"`
}

type greeting struct {
	Format     int `json:"format"`
	ZoneOffset int `json:"zone_offset"` // in seconds east of UTC
}

// A request has one field set.
type request struct {
	Versions bool           `json:"versions,omitzero"`
	Draw     *uint64        `json:"draw,omitzero"` // a seed
	Replay   *replayRequest `json:"replay,omitzero"`
}

type replayRequest struct {
	Version uint64  `json:"version"`
	Initial *[]byte `json:"initial,omitzero"`
	Steps   []step  `json:"steps"`
	clock
}

// A clock says how a fake clock moves. The zero value leaves it alone.
type clock struct {
	Late bool          `json:"late,omitzero"`    // it first advances to lateTime
	Tick time.Duration `json:"tick_ns,omitzero"` // before each step
}

type response struct {
	Lowest  uint64 `json:"lowest,omitzero"`
	Highest uint64 `json:"highest,omitzero"`

	Steps []step `json:"steps,omitzero"`

	Machine string   `json:"machine,omitzero"`
	Results []result `json:"results,omitzero"`
	Failure string   `json:"failure,omitzero"` // of the machine

	Error string `json:"error,omitzero"` // of the request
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
