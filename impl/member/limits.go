package member

import (
	"time"

	"multipaxos/impl/internal/member/base"
)

// lowLimits replace base.DefaultLimits in tests and simulations that set simhook.Env.LowLimits.
// They are so small that a short run fills the queues and reaches the code that handles a full one.
var lowLimits = base.Limits{
	Queue:          base.Usage{Calls: 256, Bytes: 2 * MaxCommand},
	BacklogBytes:   256 << 10,
	HeldBytes:      64 << 10,
	PinnedLogBytes: 512 << 10,
	FetchTimeout:   time.Second,
	IDsPerSegment:  64,
	MinWindow:      64 << 10,
	MaxWindow:      128 << 10,
	CatchupWindow:  32 << 10,
	Proposals:      4,
	Sessions:       5,
}

// limits returns the bounds on the member's queues and buffers. Only a test can change them.
func (o *Options) limits() base.Limits {
	if o.simulation != nil && o.simulation.LowLimits {
		low := lowLimits
		if o.simulation.AllIDs {
			low.IDsPerSegment = base.DefaultLimits.IDsPerSegment
		}
		return low
	}
	return base.DefaultLimits
}
