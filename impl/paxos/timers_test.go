package paxos

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// wantTimeouts lists the successive timeouts of each timer. The last one repeats forever.
var wantTimeouts = map[string]string{
	"Bootstrap Retransmit":      "700ms",
	"Commander Retransmit":      "125ms 187.5ms 281.25ms 421.875ms 632.8125ms 949.21875ms 1s",
	"Leader Heartbeat":          "500ms",
	"Replica AskTimeout":        "60ms",
	"Replica CatchupTimeout":    "600ms",
	"Replica CheckpointTimeout": "600ms",
	"Replica ElectionTimeout":   "0s",
	"Replica FollowTimeout":     "250ms",
	"Requester Retransmit":      "500ms",
	"Scout Retransmit":          "1s",
}

// TestRolesSetExpectedTimers compares wantTimeouts with the timers that the roles set during a
// partition. A role must never set a timer that is already pending.
func TestRolesSetExpectedTimers(t *testing.T) {
	w := newTimedCluster(t)
	c := config(3)
	start := func(a Address) {
		w.step(a, func(out *Out) { w.nodes[a] = NewNode(c, a, Durable{Disk: DiskID(a)}, a == 1, out) })
	}
	invoke := func(a Address, seq uint64) {
		w.step(a, func(out *Out) { w.nodes[a].Invoke(ClientID(a), seq, "add x 1", out) })
	}
	start(1)
	start(2)
	invoke(1, 1)
	w.run(5 * time.Second)
	w.cut = true // N1 leads without followers, N2 campaigns, and N3 cannot join
	start(3)
	invoke(1, 2)
	invoke(2, 1)
	w.run(30 * time.Second)
	w.cut = false
	w.run(10 * time.Second)

	longest := map[string][]time.Duration{}
	for key, waits := range w.waits {
		if len(waits) > len(longest[key.name]) {
			longest[key.name] = waits
		}
	}
	for key, waits := range w.waits {
		require.Equal(t, longest[key.name][:len(waits)], waits, "%s differs between instances of the role", key.name)
	}
	found := map[string]string{}
	for name, waits := range longest {
		for len(waits) > 1 && waits[len(waits)-1] == waits[len(waits)-2] {
			waits = waits[:len(waits)-1]
		}
		found[name] = strings.Trim(fmt.Sprint(waits), "[]")
	}
	require.Equal(t, wantTimeouts, found)
}

// timerKey identifies a timer: a role has at most one of each kind.
type timerKey struct {
	node  Address
	timer Timer
	name  string // the role's type and the timer's kind
}

// timedCluster is a cluster on a virtual clock, whose network takes 10 ms or is partitioned.
type timedCluster struct {
	t       *testing.T
	now     time.Duration
	pending []scheduled // sorted by time
	nodes   map[Address]*Node
	cut     bool // drop all messages between different nodes
	waiting map[timerKey]bool
	waits   map[timerKey][]time.Duration
}

func newTimedCluster(t *testing.T) *timedCluster {
	return &timedCluster{t: t, nodes: map[Address]*Node{}, waiting: map[timerKey]bool{},
		waits: map[timerKey][]time.Duration{}}
}

type scheduled struct {
	at time.Duration
	do func()
}

func (w *timedCluster) after(d time.Duration, do func()) {
	at := w.now + d
	i := slices.IndexFunc(w.pending, func(p scheduled) bool { return p.at > at })
	if i < 0 {
		i = len(w.pending)
	}
	w.pending = slices.Insert(w.pending, i, scheduled{at, do})
}

func (w *timedCluster) run(d time.Duration) {
	for end := w.now + d; len(w.pending) > 0 && w.pending[0].at <= end; {
		next := w.pending[0]
		w.pending, w.now = w.pending[1:], next.at
		next.do()
	}
}

// step runs one step of a node, and carries out its effects.
func (w *timedCluster) step(a Address, take func(out *Out)) {
	var out Out
	take(&out)
	for _, e := range out.Messages {
		if e.From == e.To || !w.cut {
			w.after(10*time.Millisecond, func() {
				if w.nodes[e.To] != nil {
					w.step(e.To, func(out *Out) { require.NoError(w.t, w.nodes[e.To].Receive(e, out)) })
				}
			})
		}
	}
	for _, alarm := range out.Alarms {
		role := w.nodes[a].role(alarm.Timer.Role)
		require.NotNil(w.t, role, "%v: timer set for a stopped role: %v", a, alarm)
		name := strings.TrimPrefix(fmt.Sprintf("%T", role), "*paxos.")
		key := timerKey{a, alarm.Timer, name + " " + alarm.Timer.Kind.String()}
		require.False(w.t, w.waiting[key], "%v: %s is already pending", a, key.name)
		w.waiting[key], w.waits[key] = true, append(w.waits[key], alarm.After)
		w.after(alarm.After, func() {
			delete(w.waiting, key)
			w.step(a, func(out *Out) { w.nodes[a].Fire(alarm.Timer, out) })
		})
	}
}

// When Alpha limits the slots in flight, the leader starts the next slot as soon as one is
// executed, without waiting for a timer.
func TestLeaderStartsNextSlotWithoutTimer(t *testing.T) {
	w := newTimedCluster(t)
	c := config(1)
	c.Alpha = 1
	w.step(1, func(out *Out) { w.nodes[1] = NewNode(c, 1, Durable{Disk: 1}, true, out) })
	w.run(3 * time.Second)
	before := w.nodes[1].Replica.Slot
	for client := range ClientID(30) {
		w.step(1, func(out *Out) { w.nodes[1].Invoke(client+1, 1, "add x 1", out) })
	}
	w.run(30 * 50 * time.Millisecond) // five messages per command
	require.Equal(t, before+30, w.nodes[1].Replica.Slot)
}

// A node that joins far behind requests the missing decisions without waiting for CatchupTimeout.
func TestJoiningNodeCatchesUpPromptly(t *testing.T) {
	w := newTimedCluster(t)
	c := config(3)
	c.CheckpointBytes = 1 << 20 // no checkpoints
	for a := Address(1); a <= 2; a++ {
		w.step(a, func(out *Out) { w.nodes[a] = NewNode(c, a, Durable{Disk: DiskID(a)}, a == 1, out) })
	}
	w.run(5 * time.Second)
	const slots = 10 * CatchupBatch
	for client := range ClientID(slots) {
		w.step(1, func(out *Out) { w.nodes[1].Invoke(client+1, 1, "add x 1", out) })
	}
	w.run(2 * time.Second)
	w.step(3, func(out *Out) { w.nodes[3] = NewNode(c, 3, Durable{Disk: 3}, false, out) })
	w.run(2 * time.Second)
	require.Greater(t, w.nodes[3].Replica.Slot, Slot(slots))
}
