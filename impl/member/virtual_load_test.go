package member

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

// This file measures three members in virtual time. Links and fsyncs take time and computing takes
// none, so the figures show only what the members wait for.

// A site is the hardware of a cluster. N1 leads.
type site struct{ fsync, roundTrip time.Duration }

// commit returns the least time that a write takes.
func (s site) commit() time.Duration { return s.fsync + s.roundTrip }

// A crowd is a number of callers that each wait for a response, pause, and call again.
type crowd struct {
	at      paxos.NodeID
	call    func(*Member, context.Context, string) (string, error)
	size    int
	callers int
	pause   float64 // the mean, in commits
}

// speed is what a crowd has seen.
type speed struct {
	rate   float64 // calls per second
	median time.Duration
}

// statelessMachine keeps large commands cheap.
type statelessMachine struct{}

func (statelessMachine) Apply(string) string  { return "" }
func (statelessMachine) Read(string) string   { return "" }
func (statelessMachine) Snapshot() string     { return "empty" }
func (statelessMachine) Restore(string) error { return nil }

func (s site) start(t *testing.T) *cluster {
	var c *cluster
	c = newCluster(t, 3, func(o *Options) {
		o.Machine = func() paxos.StateMachine { return statelessMachine{} }
		o.files = membertest.HookFiles(new(disk.Memory), func(operation, _ string) error {
			if operation == "sync" {
				c.mu.Lock()
				spread := 0.9 + 0.2*c.random.Float64() // equal disks would run in lockstep
				c.mu.Unlock()
				time.Sleep(time.Duration(spread * float64(s.fsync)))
			}
			return nil
		})
	})
	var arrivesAt [4][4]time.Time
	c.transit = func(from, to paxos.NodeID, _ int, _ bool) time.Duration {
		at := &arrivesAt[from][to]
		*at = base.Latest(*at, time.Now().Add(s.roundTrip/2)).Add(1) // a link keeps the order
		return time.Until(*at)
	}
	c.joined()
	require.NoError(t, c.nodes[1].TransferLeadership(t.Context(), 1))
	time.Sleep(2 * time.Second) // until all links are measured
	return c
}

// measure runs some crowds side by side for the time of so many commits, after a third of that to
// warm up. No call may fail, and the leader must not change.
func (s site) measure(t *testing.T, commits int, crowds ...crowd) []speed {
	speeds := make([]speed, len(crowds))
	synctest.Test(t, func(t *testing.T) {
		c := s.start(t)
		ballot := c.nodes[1].Status().Ballot
		length := time.Duration(commits) * s.commit()
		from := time.Now().Add(length / 3)

		var running sync.WaitGroup
		for i, w := range crowds {
			running.Go(func() { speeds[i] = w.run(t, c.nodes[w.at], s, from, from.Add(length)) })
		}
		running.Wait()
		require.Equal(t, ballot, c.nodes[1].Status().Ballot, "%+v", s)
	})
	return speeds
}

// run counts the calls that end between from and until.
func (w crowd) run(t *testing.T, m *Member, s site, from, until time.Time) speed {
	input := strings.Repeat("x", w.size)
	latencies := make([][]time.Duration, w.callers)
	var running sync.WaitGroup
	for i := range w.callers {
		random := rand.New(rand.NewPCG(uint64(i), uint64(w.size)<<8|uint64(w.at)))
		running.Go(func() {
			for {
				time.Sleep(time.Duration(random.ExpFloat64() * w.pause * float64(s.commit())))
				start := time.Now()
				_, err := w.call(m, t.Context(), input)
				if !assert.NoError(t, err) || time.Now().After(until) {
					return
				}
				if time.Now().After(from) {
					latencies[i] = append(latencies[i], time.Since(start))
				}
			}
		})
	}
	running.Wait()

	all := slices.Concat(latencies...)
	if !assert.NotEmpty(t, all) {
		return speed{}
	}
	slices.Sort(all)
	return speed{float64(len(all)) / until.Sub(from).Seconds(), all[len(all)/2]}
}
