package member

import (
	"errors"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
	"multipaxos/internal/await"
)

// tape is a state machine that keeps the end of its inputs.
type tape struct{ text string }

func newTape() paxos.Machine { return &tape{} }

func (t *tape) Apply(input string) string {
	t.text = t.text[max(0, len(t.text)-2<<20):] + input
	return strconv.Itoa(len(t.text))
}
func (t *tape) Snapshot() string              { return t.text }
func (t *tape) Restore(snapshot string) error { t.text = snapshot; return nil }
func (t *tape) Fork() func() string           { return (&tape{t.text}).Snapshot }

// heldDisk blocks each write of a snapshot until the test releases it.
type heldDisk struct {
	disk.Memory
	states chan error // the result of each write; closing it releases all writes
}

func (d *heldDisk) Create(name string) (disk.File, error) {
	if strings.HasPrefix(name, "state-") {
		if err := <-d.states; err != nil {
			return nil, err
		}
	}
	return d.Memory.Create(name)
}

// invokeMany executes more commands than a checkpoint needs. At the first checkpoint,
// the state has 2 MB.
func invokeMany(t *testing.T, m *Member) {
	for i := range 2 * int(paxos.DefaultWindow) {
		_, err := m.Invoke(await.Answer(t), strings.Repeat(string(rune('0'+i%10)), 32<<10))
		require.NoError(t, err)
	}
}

// A member responds while a snapshot is being stored, and when it cannot be stored. Without Fork,
// the snapshot is rebuilt from the last checkpoint.
func TestCommandsProceedDuringCheckpoint(t *testing.T) {
	for name, machine := range map[string]func() paxos.Machine{
		"forks":          newTape,
		"executes again": func() paxos.Machine { return struct{ paxos.Machine }{newTape()} },
	} {
		t.Run(name, func(t *testing.T) {
			held := &heldDisk{states: make(chan error)}
			c := newCluster(t, 1, func(o *Options) {
				small(o)
				o.LeaderTimeout, o.files, o.Machine = 20*time.Millisecond, held, machine
			})
			release := sync.OnceFunc(func() { close(held.states) })
			t.Cleanup(release)
			m := c.start(1)
			for range 2 {
				invokeMany(t, m)
				before := m.Status()
				await.Give(t, "an error", held.states, errors.New("no space left on device"))
				invokeMany(t, m)
				require.Equal(t, before.Checkpoint, m.Status().Checkpoint)
				require.Greater(t, m.Status().LogBytes, before.LogBytes)
				await.Give(t, "room for a state", held.states, nil)
				c.await(1, "a checkpoint", func(s Status) bool { return s.Checkpoint > before.Checkpoint })
			}
			want, err := m.Snapshot(await.Answer(t))
			require.NoError(t, err)
			release()
			c.kill(1)
			m = c.start(1)
			found, err := m.Snapshot(await.Answer(t))
			require.NoError(t, err)
			require.Equal(t, want, found)
		})
	}
}

// Close must wait for the goroutine that stores a snapshot.
func TestCloseDuringCheckpoint(t *testing.T) {
	before := runtime.NumGoroutine()
	held := &heldDisk{states: make(chan error)}
	c := newCluster(t, 1, func(o *Options) {
		small(o)
		o.LeaderTimeout, o.files, o.Machine = 20*time.Millisecond, held, newTape
	})
	m := c.start(1)
	invokeMany(t, m)
	closed := make(chan error)
	go func() { closed <- m.Close() }()
	await.Next(t, "the member to end", m.Done())
	await.Give(t, "room for a state", held.states, nil)
	require.NoError(t, await.Next(t, "Close to return", closed))
	await.Until(t, "all goroutines to end", func() bool { return runtime.NumGoroutine() <= before })
}
