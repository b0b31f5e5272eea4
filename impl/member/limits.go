package member

import (
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

var defaultLimits = base.Limits{
	Queue:          base.Usage{Calls: maxCalls, Bytes: maxPendingBytes},
	BacklogBytes:   32 << 20,
	HeldBytes:      64 << 20,
	PinnedLogBytes: 128 << 20,
	FetchTimeout:   10 * time.Second,
	IDsPerSegment:  1 << 32,
	MinWindow:      base.MaxProposals * base.LargeMessage,
	MaxWindow:      4 << 20,
	CatchupWindow:  4 << 20,
	Proposals:      base.MaxProposals,
	Sessions:       paxos.DefaultSessions,
}

// lowLimits are those of simhook.Env.LowLimits.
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

func (o *Options) limits() base.Limits {
	if o.simulation != nil && o.simulation.LowLimits {
		low := lowLimits
		if o.simulation.ManyCalls {
			low.IDsPerSegment = defaultLimits.IDsPerSegment
		}
		return low
	}
	return defaultLimits
}

// maxCalls bounds the number of calls in each queue.
const maxCalls = batch.MaxAhead / 2

// maxPendingBytes bounds the inputs in each queue of calls.
const maxPendingBytes = 32 << 20
