package member

import (
	"log/slog"
	"math"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// A lineCounter counts the lines of a log that have a text.
type lineCounter struct {
	text  string
	lines atomic.Int64
}

func (c *lineCounter) Write(line []byte) (int, error) {
	if strings.Contains(string(line), c.text) {
		c.lines.Add(1)
	}
	return len(line), nil
}

func (c *lineCounter) attach(o *Options) { o.Log = slog.New(slog.NewTextHandler(c, nil)) }

// A gaugedDisk reports no free space while it is full.
type gaugedDisk struct {
	disk.Files
	isFull *atomic.Bool
}

func (d gaugedDisk) FreeSpace() (uint64, error) {
	if d.isFull.Load() {
		return 0, nil
	}
	return math.MaxInt64, nil
}

func TestOnlyOneMemberExportsItsStoreForANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		exports := &lineCounter{text: "exporting snapshot"}
		c := newStoreCluster(t, 3, exports.attach)
		c.joined()
		c.wipe(3)
		require.NoError(t, c.load(1, 5, nil))

		exports.lines.Store(0)
		for a := range c.nodes {
			c.controls[a].commitTime.Store(int64(3 * time.Second))
		}
		c.joined()
		c.finish()
		require.EqualValues(t, 1, exports.lines.Load())
	})
}

func TestTransferOfAStoreWaitsForFreeSpace(t *testing.T) {
	for warning, full := range map[string][]paxos.NodeID{"cannot export": {1, 2}, "cannot store": {3}} {
		synctest.Test(t, func(t *testing.T) {
			var isFull [4]atomic.Bool
			warnings := &lineCounter{text: warning}
			c := newStoreCluster(t, 3, func(o *Options) {
				warnings.attach(o)
				o.files = gaugedDisk{o.files, &isFull[o.Self]}
			})
			c.joined()
			c.wipe(3)
			for _, a := range full {
				isFull[a].Store(true)
			}

			m := c.start(3)
			require.NoError(t, c.load(1, 5, func() { time.Sleep(time.Second) }))
			require.False(t, m.Status().Joined)
			require.Positive(t, warnings.lines.Load())

			isFull[full[0]].Store(false)
			c.joined()
			c.finish()
		})
	}
}

// The space may run out after the check, or the file system may not report it.
func TestDiskThatFillsUpDuringATransferIsFreedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var files, syncs atomic.Int64
		fillUp := func(operation, name string) error {
			switch {
			case !strings.HasPrefix(name, "state"):
			case operation == "sync" && syncs.Add(1) == 2:
				return errStoreFull
			case operation == "create":
				files.Add(1)
			case operation == "remove":
				files.Add(-1)
			}
			return nil
		}
		warnings := &lineCounter{text: errStoreFull.Error()}
		c := newCluster(t, 2, func(o *Options) {
			o.Machine = ballast{size: 3 << 20}.newMachine
			if o.Self == 2 {
				warnings.attach(o)
				o.files = membertest.HookFiles(o.files, fillUp)
			}
		})

		c.startAll()
		await.Until(t, "the warning", func() bool { return warnings.lines.Load() > 0 })
		time.Sleep(DefaultLeaderTimeout)
		require.Zero(t, files.Load())
		c.joined()
	})
}
