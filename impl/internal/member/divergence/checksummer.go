package divergence

import (
	"context"
	"hash/crc32"

	"multipaxos/impl/internal/member/base"
)

// A checksummer computes the checksum of a state in the background, because reading a large state
// would hold up the member.
type checksummer struct {
	background base.TaskRunner
	running    bool
	interrupt  context.CancelFunc // ends the last checksum
}

// start checksums the snapshot of a view, and releases the view. done runs in the member's loop.
func (c *checksummer) start(view base.View, done func(sum uint32, err error)) {
	ctx, interrupt := context.WithCancel(context.Background())
	c.running, c.interrupt = true, interrupt
	c.background(func() (finish func()) {
		defer view.Release()
		hash := crc32.New(base.Castagnoli)
		err := base.Interruptible(ctx, view.WriteSnapshot)(hash)
		return func() {
			c.running = false
			done(hash.Sum32(), err)
		}
	})
}
