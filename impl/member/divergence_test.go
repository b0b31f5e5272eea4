package member

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/await"
)

// newer is the ledger of the next program, which encodes a command in another way.
type newer struct{ ledger }

func (l *newer) Apply(input string) string { return l.ledger.Apply(strings.ToUpper(input)) }

// forked is the tape of a later program.
type forked struct{ tape }

func (f *forked) Apply(input string) string { return f.tape.Apply(strings.ToUpper(input)) }

// TestDifferentStatesAreNoticed has one member run another program. All members report that member.
func TestDifferentStatesAreNoticed(t *testing.T) {
	ledgers := func(other bool) paxos.Machine {
		if other {
			return &newer{ledger{lines: map[string]uint64{}}}
		}
		return newLedger()
	}
	for name, machine := range map[string]func(other bool) paxos.Machine{
		"snapshot":                            ledgers,
		"made again from the last checkpoint": ledgers,
		"fork": func(other bool) paxos.Machine {
			if other {
				return &forked{}
			}
			return newTape()
		},
	} {
		for _, odd := range []paxos.Address{0, 2} {
			t.Run(fmt.Sprint(name, " ", odd), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newCluster(t, 3, func(o *Options) {
						self := o.Self
						o.CompareEvery = 50 * time.Millisecond
						if strings.HasPrefix(name, "made again") {
							o.largeSnapshotBytes = 1
						}
						o.Machine = func() paxos.Machine { return machine(self == odd) }
					})
					c.joined()
					invoke := func() {
						_, err := c.any(0).Invoke(await.Answer(t), "anne")
						require.NoError(t, err)
					}
					for range 20 {
						invoke()
					}
					var want []paxos.Address
					if odd != 0 {
						want = append(want, odd)
					}
					for a := range c.addrs {
						c.await(a, fmt.Sprintf("news that %v differ", want), func(s Status) bool {
							if odd == 0 {
								require.Empty(t, s.Differ)
							}
							invoke() // a late checksum counts only the next time
							return s.Compared > 0 && slices.Equal(s.Differ, want)
						})
					}
				})
			})
		}
	}
}

// TestAQuietClusterStaysQuiet lets members compare their states only when they have
// executed commands.
func TestAQuietClusterStaysQuiet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, func(o *Options) { o.CompareEvery = 10 * time.Millisecond })
		c.joined()
		_, err := c.any(0).Invoke(await.Answer(t), "anne")
		require.NoError(t, err)
		m := c.nodes[c.leader()]
		await.Until(t, "states compared", func() bool { return m.Status().Compared > 0 && m.Status().Waiting == 0 })
		time.Sleep(100 * time.Millisecond) // for the other members' marks
		slot := m.Status().Slot
		time.Sleep(200 * time.Millisecond)
		assert.Equal(t, slot, m.Status().Slot)
	})
}

// shared is a buffer for several goroutines.
type shared struct {
	mu sync.Mutex
	bytes.Buffer
}

func (s *shared) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Buffer.Write(b)
}

// TestAPanicIsLoggedOnce has a command make the machine panic several times.
func TestAPanicIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log shared
		c := newCluster(t, 1, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(&log, nil)) })
		m := c.start(1)
		for range 3 {
			_, err := m.Invoke(await.Answer(t), "panic")
			require.ErrorIs(t, err, ErrPanicked)
			require.ErrorIs(t, err, ErrUnknown, "a part of the state may have changed")
		}
		assert.Equal(t, uint64(3), m.Status().Panics)
		require.NoError(t, m.Close())
		assert.Equal(t, 1, strings.Count(log.String(), "the state machine panicked"))
		assert.Contains(t, log.String(), "(*ledger).Apply", "the stack says where")
	})
}

// A lagging member reports its checksum after the others have been evaluated.
func TestLateChecksumIsEvaluated(t *testing.T) {
	var log shared
	d := &divergenceDetector{nodeContext: testContext()}
	d.log = slog.New(slog.NewTextHandler(&log, nil))
	d.recordChecksum(1, stateChecksum{7, 5})
	d.recordChecksum(3, stateChecksum{7, 5})
	d.evaluate()
	assert.Empty(t, d.divergent)
	assert.True(t, d.pending.IsZero())
	d.recordChecksum(2, stateChecksum{7, 6})
	d.recordChecksum(2, stateChecksum{6, 5}) // of an earlier comparison
	require.Equal(t, d.now, d.pending)
	d.evaluate()
	d.evaluate()
	assert.Equal(t, []paxos.Address{2}, d.divergent)
	assert.Equal(t, 1, strings.Count(log.String(), "different states"))
	d.recordChecksum(1, stateChecksum{9, 5})
	d.evaluate()
	assert.Empty(t, d.divergent)
}
