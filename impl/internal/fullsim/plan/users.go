package plan

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"multipaxos/impl/paxos"
)

// Users are the callers of an ordinary service. The members' load control could slow down such
// callers, although they never overload the cluster. So a run with users is made twice, the first
// time without the load control. The property NoHarm fails if the control makes a quarter of some
// group's calls fail, or take over three times as long.
//
// [WithUsers] draws up to three groups, whose calls may differ a thousandfold in the time that they
// take in the state machine. The first command below prints the figures of both runs for 50 seeds,
// and a command for each failure. The second runs one seed.
//
//	go test ./impl/member/fullsim -run NoHarm -v -args -workloads 50
//	go test ./impl/member/fullsim -run NoHarm -v -args -workloads 1 -seed 7
type Users struct {
	At     time.Duration `json:"at"`
	For    time.Duration `json:"for"`
	Groups []UserGroup   `json:"groups"`
}

// A UserGroup makes calls of one kind. Exactly one of Workers, PerSecond and Burst is set.
type UserGroup struct {
	// Each of the Workers makes one call after another, with a mean pause of Every.
	Workers int `json:"workers,omitzero"`
	// PerSecond is the rate of calls that arrive at random, whether or not earlier ones have returned.
	PerSecond float64 `json:"per_second,omitzero"`
	// Burst calls arrive together, at intervals of Every.
	Burst int           `json:"burst,omitzero"`
	Every time.Duration `json:"every,omitzero"`

	// Nodes get the calls in turn. The default is all. A call for a node that is down goes to the next.
	Nodes []paxos.Address `json:"nodes,omitzero"`
	Reads bool            `json:"reads,omitzero"` // Reads makes the group call Read, and not Invoke.

	Size     int           `json:"size,omitzero"` // Size is the bytes of a command's payload.
	Cost     time.Duration `json:"cost,omitzero"` // Cost is the time of each Apply or Read.
	Deadline time.Duration `json:"deadline"`      // Deadline is when a caller gives up. With 0, none does.
}

// A UsersResult has the figures of Users.
type UsersResult struct {
	Calls, Failed int
	FailedLate    int           // FailedLate counts the failures from three deadlines after the last fault on.
	Percentile90  time.Duration // Percentile90 is that of all calls. One that fails counts with its deadline.
	Utilization   float64       // Utilization is the work of the calls, in units of the capacity.

	// UpperQuartiles has the 75th percentile of each group's latency, once the cluster has settled
	// after the last fault. A call that fails counts as endless.
	UpperQuartiles [MaxUserGroups]time.Duration
}

func (r UsersResult) String() string {
	return fmt.Sprintf("%d calls, %d failed, %d of them late; 90th percentile %v, utilization %.2f", r.Calls,
		r.Failed, r.FailedLate, r.Percentile90.Round(time.Microsecond), r.Utilization)
}

// MaxUserGroups is the limit of Users.Groups. The name of a call has its group as one digit.
const MaxUserGroups = 10

// recoveryDeadlines is for how many deadlines after a fault the load control may let calls fail.
const recoveryDeadlines = 3

func (u *Users) longestDeadline() (longest time.Duration) {
	for _, g := range u.Groups {
		longest = max(longest, g.Deadline)
	}
	return longest
}

// UsersRecoverAt returns the time from which a failed call of the users counts as late. A fault that
// outlasts them, like the loss of a node, counts from its beginning.
func UsersRecoverAt(o *Options) (at time.Duration) {
	end := o.Users.At + o.Users.For
	for _, f := range o.Faults {
		for _, change := range []time.Duration{f.At, f.At + f.Repeat + f.For} {
			if change < end {
				at = max(at, change+recoveryDeadlines*cmp.Or(o.Users.longestDeadline(), o.timeout()))
			}
		}
	}
	return at
}

// failoverTimeouts is enough leader timeouts for a failover, however short the deadlines are.
const failoverTimeouts = 5

// UsersSettleAt returns the time from which the property NoHarm judges the users' calls.
func UsersSettleAt(o *Options) time.Duration { return UsersRecoverAt(o) + failoverTimeouts*o.timeout() }

// NodesOf returns the nodes that get the calls of a group.
func NodesOf(o *Options, g UserGroup) []paxos.Address { return o.orAllNodes(g.Nodes) }

// UsersWork returns for how long some calls of each group occupy the busiest link, disk, event loop
// or state machine, if they are perfectly batched.
func UsersWork(o *Options, calls []float64) time.Duration {
	var busiest float64 // in seconds
	for id := paxos.Address(1); int(id) <= o.Nodes; id++ {
		var machine, inputs, bytes float64
		for i, g := range o.Users.Groups {
			count := calls[i]
			if nodes := NodesOf(o, g); !g.Reads {
				bytes += count * float64(g.Size+CommandOverhead)
			} else if slices.Contains(nodes, id) {
				count /= float64(len(nodes))
			} else {
				continue
			}
			inputs += count
			machine += count * g.Cost.Seconds()
		}
		loop := inputs*o.InputTime.Seconds() + bytes*float64(o.Nodes)*o.ByteTime/1e9
		busiest = max(busiest, machine, loop, bytes/o.DiskRate, bytes/o.Rate)
	}
	return seconds(busiest)
}

func (u *Users) validate(o *Options) error {
	switch {
	case u == nil:
		return nil
	case o.Workload != nil || o.Load != nil:
		return errors.New("users cannot be combined with a workload or a load")
	case u.At < 0 || u.For <= 0:
		return errors.New("users: for must be positive, and at must not be negative")
	case len(u.Groups) < 1 || len(u.Groups) > MaxUserGroups:
		return fmt.Errorf("users: there must be from 1 to %d groups", MaxUserGroups)
	}
	for i, g := range u.Groups {
		if err := g.validate(o); err != nil {
			return fmt.Errorf("users.groups[%d]: %w", i, err)
		}
	}
	return nil
}

func (g UserGroup) validate(o *Options) error {
	const maxWorkers = 10_000
	kinds := []float64{float64(g.Workers), g.PerSecond, float64(g.Burst)}
	slices.Sort(kinds)

	switch {
	case kinds[0] != 0 || kinds[1] != 0 || kinds[2] == 0:
		return errors.New("one of workers, per_second and burst must be positive, and the others 0")
	case min(g.Deadline, g.Cost, g.Every) < 0:
		return errors.New("deadline, cost and every must not be negative")
	case g.Burst > 0 && g.Every == 0:
		return errors.New("burst needs every")
	case g.Workers > maxWorkers || g.rate()*o.Users.For.Seconds() > maxLoadCalls || g.Burst > maxLoadCalls:
		return fmt.Errorf("the limits are %d workers and %d calls", maxWorkers, maxLoadCalls)
	case g.Size < 0 || g.Size > MaxPayload:
		return fmt.Errorf("size must be from 0 to %d bytes", MaxPayload)
	case g.Reads && o.Minimal:
		return errors.New("reads cannot be combined with minimal")
	}
	return o.validateNodes(g.Nodes)
}

// rate returns the calls in a second, of a group that does not wait for its responses.
func (g UserGroup) rate() float64 {
	if g.Burst > 0 {
		return float64(g.Burst) / g.Every.Seconds()
	}
	return g.PerSecond
}
