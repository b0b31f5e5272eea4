package fence

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/servicetest"
	"multipaxos/impl/batch"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// counters is a state machine whose commands are the names to count.
type counters struct {
	mu     sync.Mutex
	counts map[string]int
}

func newCounters() paxos.StateMachine { return &counters{counts: map[string]int{}} }

func (c *counters) Apply(name string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts[name]++
	return strconv.Itoa(c.counts[name])
}

func (c *counters) Snapshot() string { return layer.JSON(c.counts) }

func (c *counters) Restore(snapshot string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts = map[string]int{}
	return json.Unmarshal([]byte(snapshot), &c.counts)
}

type invoker interface {
	Invoke(context.Context, string) (string, error)
}

func increment(t *testing.T, at invoker, name string) int {
	t.Helper()
	output, err := at.Invoke(t.Context(), name)
	require.NoError(t, err)
	count, err := strconv.Atoi(output)
	require.NoError(t, err)
	return count
}

func (c *counters) get(name string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.counts[name]
}

func newStates() map[paxos.NodeID]*counters {
	states := map[paxos.NodeID]*counters{}
	for id := range paxos.NodeID(3) {
		states[id+1] = newCounters().(*counters)
	}
	return states
}

// withEpochs runs f in a cluster whose leaders pass on their epochs.
func withEpochs(t *testing.T, f func(*testing.T, *servicetest.Cluster, <-chan *Epoch)) {
	synctest.Test(t, func(t *testing.T) {
		c := servicetest.StartCluster(t, 3, func(o *member.Options) {
			o.Machine = Wrap(newCounters)
			o.CheckpointBytes, o.Window = 0, 0
		})
		time.Sleep(time.Second)
		epochs := make(chan *Epoch, 100)
		for id := range paxos.NodeID(3) {
			go Lead(t.Context(), c.Member(id+1), func(_ context.Context, e *Epoch) { epochs <- e })
		}
		f(t, c, epochs)
	})
}

func write(ctx context.Context, e *Epoch, name string) error {
	_, err := e.Invoke(ctx, name)
	return err
}

func TestDeposedLeaderCannotWrite(t *testing.T) {
	withEpochs(t, func(t *testing.T, c *servicetest.Cluster, epochs <-chan *Epoch) {
		old := <-epochs
		require.Equal(t, 1, increment(t, old, "fenced"))
		c.Isolate(c.Leader())
		go old.member.Invoke(t.Context(), "ordinary")
		// This write is not canceled with its epoch, so it is sure to arrive.
		late := make(chan error, 1)
		go func() { _, err := invoke(t.Context(), old.member, old.number+" fenced"); late <- err }()
		require.ErrorIs(t, write(t.Context(), old, "fenced"), member.ErrUnknown)
		require.ErrorIs(t, write(t.Context(), old, "fenced"), ErrEpochEnded)

		require.Equal(t, 2, increment(t, <-epochs, "fenced"))
		c.Heal()
		require.ErrorIs(t, <-late, ErrEpochEnded)
		time.Sleep(5 * time.Second)
		require.Equal(t, 3, increment(t, old.member, "fenced"))
		require.Equal(t, 2, increment(t, old.member, "ordinary"))
	})
}

func TestUnknownOutcomeEndsTheEpoch(t *testing.T) {
	withEpochs(t, func(t *testing.T, _ *servicetest.Cluster, epochs <-chan *Epoch) {
		first := <-epochs
		ctx, cancel := context.WithTimeout(t.Context(), time.Microsecond)
		defer cancel()
		require.ErrorIs(t, write(ctx, first, "a"), member.ErrUnknown)
		require.ErrorIs(t, write(t.Context(), first, "a"), ErrEpochEnded)
		second := <-epochs
		require.Same(t, first.member, second.member)
		_, err := invoke(t.Context(), first.member, first.number+" b")
		require.ErrorIs(t, err, ErrEpochEnded)
		require.Equal(t, 1, increment(t, second, "b"))
	})
}

func TestLeadersDecideFromMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		states := newStates()
		c := servicetest.StartCluster(t, 3, func(o *member.Options) {
			o.Machine = Wrap(func() paxos.StateMachine { return states[o.Self] })
		})
		old := c.Leader()
		for id, state := range states {
			ctx, m := t.Context(), c.Member(id)
			go Lead(ctx, m, func(ctx context.Context, e *Epoch) {
				for ctx.Err() == nil && state.get("workers") < 3 {
					_ = write(ctx, e, "workers")
				}
			})
		}
		for states[old].get("workers") == 0 {
			time.Sleep(100 * time.Microsecond)
		}
		c.Isolate(old)
		time.Sleep(5 * time.Second)
		require.Less(t, states[old].get("workers"), 3)
		c.Heal()
		time.Sleep(5 * time.Second)
		require.Equal(t, 4, increment(t, c.Member(old), "workers"))
	})
}

// slowCounters lets a leader's responses overtake the Apply of its followers.
type slowCounters struct {
	*counters
	delay *time.Duration
}

func (s slowCounters) Apply(input string) string {
	time.Sleep(*s.delay)
	return s.counters.Apply(input)
}

// A leader that has been replaced without noticing is a follower with an epoch.
func TestEpochSeesItsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var delays [4]time.Duration
		states := newStates()
		c := servicetest.StartCluster(t, 3, func(o *member.Options) {
			machine := slowCounters{states[o.Self], &delays[o.Self]}
			o.Machine = Wrap(func() paxos.StateMachine { return machine })
		})
		id := c.Leader()%3 + 1
		delays[id] = 50 * time.Millisecond
		increment(t, c.Member(c.Leader()), "a")
		require.NoError(t, runEpoch(t.Context(), c.Member(id), paxos.Ballot{}, func(_ context.Context, e *Epoch) {
			require.Equal(t, 1, states[id].get("a"))
			increment(t, e, "a")
			require.Equal(t, 2, states[id].get("a"))
			e.end()
		}))
	})
}

func beginCommand(n uint64) string {
	return layer.FencePrefix + "begin " + layer.JSON(paxos.Ballot{N: n, Leader: 1})
}

func TestLowerTokenBeginsNoEpoch(t *testing.T) {
	machine := Wrap(newCounters)
	m, restored := machine(), machine()
	require.Equal(t, "+1", m.Apply(beginCommand(1<<40+2)))
	require.NoError(t, restored.Restore(m.Snapshot()))
	require.Empty(t, restored.Apply(beginCommand(1<<40+1)))
	require.Equal(t, "+2", restored.Apply(beginCommand(1<<40+3)))
}

func TestHangUpKeepsTheEpoch(t *testing.T) {
	withEpochs(t, func(t *testing.T, _ *servicetest.Cluster, epochs <-chan *Epoch) {
		e := <-epochs
		ctx, hangUp := context.WithTimeout(t.Context(), time.Minute)
		time.AfterFunc(time.Microsecond, hangUp)
		require.NoError(t, write(ctx, e, "a"), "a write that has begun must be awaited")
		require.Equal(t, context.Canceled, write(ctx, e, "a"))
		require.Equal(t, 2, increment(t, e, "a"))
		require.Empty(t, epochs)
	})
}

func TestRefusedWriteKeepsTheEpoch(t *testing.T) {
	withEpochs(t, func(t *testing.T, _ *servicetest.Cluster, epochs <-chan *Epoch) {
		e := <-epochs
		require.ErrorIs(t, write(t.Context(), e, strings.Repeat("a", member.MaxCommand)), member.ErrTooLarge)
		require.Equal(t, 1, increment(t, e, "a"))
	})
}

func TestMemberRefusesCommandsWithThePrefixOfTheFence(t *testing.T) {
	withEpochs(t, func(t *testing.T, c *servicetest.Cluster, epochs <-chan *Epoch) {
		e, input := <-epochs, beginCommand(1<<50)
		for id := range paxos.NodeID(3) {
			_, err := c.Member(id+1).Invoke(t.Context(), input)
			require.Equal(t, member.ErrReservedPrefix, err)
			_, err = c.Member(id+1).Execute(t.Context(), batch.Command{Session: 1, Seq: 1, Low: 1, Input: input})
			require.Equal(t, member.ErrReservedPrefix, err)
		}
		require.Equal(t, 1, increment(t, e, input), "in a fenced write, the input is the application's")
		require.Equal(t, 1, increment(t, e.member, layer.NamesPrefix), "the machine has no table of names")
	})
}

// A program may have its own copy of the fence.
func TestMemberWithoutTheFencePassesItsPrefix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := servicetest.StartCluster(t, 1, func(o *member.Options) { o.Machine = newCounters }).Member(1)
		require.Equal(t, 1, increment(t, m, beginCommand(1)))
	})
}

func TestLeaderRecoversFromLateBegin(t *testing.T) {
	withEpochs(t, func(t *testing.T, _ *servicetest.Cluster, epochs <-chan *Epoch) {
		e := <-epochs
		_, err := invoke(t.Context(), e.member, "begin "+layer.JSON(e.member.Status().Ballot))
		require.NoError(t, err)
		require.ErrorIs(t, write(t.Context(), e, "a"), ErrEpochEnded)
		require.Equal(t, 1, increment(t, <-epochs, "a"))
	})
}

// writeFenced counts "a" in the first epoch of m.
func writeFenced(t *testing.T, m *member.Member) (output string) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	require.Equal(t, context.Canceled, Lead(ctx, m, func(ctx context.Context, e *Epoch) {
		output, _ = e.Invoke(ctx, "a")
		cancel()
	}))
	return output
}

func TestRestoredClusterOutranksTheStoredToken(t *testing.T) {
	for _, form := range []string{"snapshot", "backup"} {
		synctest.Test(t, func(t *testing.T) {
			start := func(state string) *member.Member {
				return servicetest.StartCluster(t, 1, func(o *member.Options) {
					o.Machine, o.Restore = Wrap(newCounters), state
				}).Member(1)
			}
			// Release 12 could leave a cluster with a token of a later generation than its own.
			old := start("")
			_, err := old.Invoke(layer.Own(t.Context()), beginCommand(3<<40+10_001))
			require.NoError(t, err)
			state, err := old.Snapshot(t.Context())
			require.NoError(t, err)
			if form == "backup" {
				var backup strings.Builder
				require.NoError(t, old.Backup(t.Context(), &backup))
				state = backup.String()
			}

			m := start(state)
			require.Equal(t, "1", writeFenced(t, m), form)
			require.EqualValues(t, 4, m.Status().Generation, form)
		})
	}
}

// The restore reads the fence's header ahead of the machine, which must not hide any damage.
func TestDamagedBackupIsNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := servicetest.StartCluster(t, 1, func(o *member.Options) { o.Machine = Wrap(newCounters) }).Member(1)
		writeFenced(t, m)
		var out strings.Builder
		require.NoError(t, m.Backup(t.Context(), &out))
		backup := out.String()
		restore := func(text string) error {
			_, err := member.Start(member.Options{Cluster: "test", Self: 1, Members: map[paxos.NodeID]string{1: ""},
				Dir: t.TempDir(), Bootstrap: true, Machine: Wrap(newCounters), RestoreFrom: strings.NewReader(text),
				Connect: func(func(paxos.NodeID, []byte)) (member.Network, error) { return nil, errors.ErrUnsupported },
				Log:     slog.New(slog.DiscardHandler)})
			return err
		}
		require.ErrorIs(t, restore(backup), errors.ErrUnsupported, "an intact backup gets as far as the network")
		for i := strings.Index(backup, layer.FencePrefix); i < len(backup); i += 7 {
			require.ErrorContains(t, restore(backup[:i]), "backup is truncated", i)
			require.ErrorContains(t, restore(backup[:i]+"?"+backup[i+1:]), "backup is corrupt", i)
		}
	})
}

type reader struct {
	paxos.StateMachine
	read func() string
}

func (r reader) Read(string) string { return r.read() }

func TestFenceMustBeAddedBeforeLead(t *testing.T) {
	for _, machine := range []func() paxos.StateMachine{
		newCounters,
		func() paxos.StateMachine { return reader{newCounters(), func() string { return "{}" }} },
		func() paxos.StateMachine { return reader{newCounters(), func() string { panic("invalid query") }} },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := servicetest.StartCluster(t, 1, func(o *member.Options) {
				o.Machine, o.Log = machine, slog.New(slog.DiscardHandler)
			})
			increment(t, c.Member(1), "a")
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			require.ErrorContains(t, Lead(ctx, c.Member(1), nil), "fence.Wrap")
			state, err := c.Member(1).Snapshot(ctx)
			require.NoError(t, err)
			require.Equal(t, `{"a":1}`, state)

			machine = Wrap(machine)
			c.Restart(1)
			require.Equal(t, "2", writeFenced(t, c.Member(1)))
		})
	}
}

func TestContextOutlivesTheTask(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := servicetest.StartCluster(t, 3, func(o *member.Options) { o.Machine = Wrap(newCounters) })
		time.Sleep(time.Second)
		leader, contexts := c.Leader(), make(chan context.Context, 1)
		go Lead(t.Context(), c.Member(leader), func(ctx context.Context, _ *Epoch) { contexts <- ctx })
		ctx := <-contexts
		time.Sleep(time.Second)
		require.NoError(t, ctx.Err())
		c.Isolate(leader)
		time.Sleep(3*member.DefaultLeaderTimeout + 5*time.Millisecond) // for the messages in flight
		require.Error(t, ctx.Err())
	})
}

func TestOutrankedLeaderOnlyWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		m := servicetest.StartCluster(t, 1, func(o *member.Options) {
			o.Machine, o.Log = Wrap(newCounters), slog.New(slog.NewTextHandler(&log, nil))
		}).Member(1)
		_, err := m.Invoke(layer.Own(t.Context()), beginCommand(100))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		err = Lead(ctx, m, func(context.Context, *Epoch) { t.Error("an epoch has begun") })
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.NoError(t, m.Close())
		require.Regexp(t, "cannot begin an epoch.*higher token", log.String())
	})
}
