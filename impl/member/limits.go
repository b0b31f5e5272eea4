package member

import (
	"time"

	"multipaxos/impl/paxos"
)

// limits bound what a member retains while it, or a peer, is slow. They are fields and not
// constants so that the simulator can lower them, and cross each in a short run.
type limits struct {
	// queue bounds each queue of calls.
	queue usage
	// backlogBytes bounds the votes for slots that are not applied here, and so the size of a
	// Promise. It also bounds the decisions that wait behind a missing one.
	backlogBytes int
	// heldBytes bounds the decisions that wait for the state machine.
	heldBytes int
	// pinnedLogBytes is how far the log may grow beyond its usual size for a peer that catches up.
	pinnedLogBytes int
	// fetchTimeout is how long after a request for a chunk a snapshot counts as being fetched.
	fetchTimeout time.Duration
	// idsPerSegment is the number of request IDs that each log segment reserves.
	idsPerSegment uint64
	// minWindow and maxWindow bound the bytes of batches that a node has in flight; see
	// proposalWindow.
	minWindow, maxWindow int
	// sessions is paxos.Config.Sessions. Unlike the others, it must be equal on all members.
	sessions int
}

var defaultLimits = limits{
	queue:          usage{maxCalls, maxPendingBytes},
	backlogBytes:   32 << 20,
	heldBytes:      64 << 20,
	pinnedLogBytes: 128 << 20,
	fetchTimeout:   10 * time.Second,
	idsPerSegment:  1 << 32,
	minWindow:      maxProposals * largeMessage,
	maxWindow:      4 << 20,
	sessions:       paxos.DefaultSessions,
}

// lowLimits are those of simhook.Env.LowLimits.
var lowLimits = limits{
	queue:          usage{256, 2 * MaxCommand},
	backlogBytes:   256 << 10,
	heldBytes:      64 << 10,
	pinnedLogBytes: 512 << 10,
	fetchTimeout:   time.Second,
	idsPerSegment:  64,
	minWindow:      64 << 10,
	maxWindow:      128 << 10,
	sessions:       4,
}

func (o *Options) limits() limits {
	if o.simulation != nil && o.simulation.LowLimits {
		low := lowLimits
		if o.simulation.ManyCalls {
			low.idsPerSegment = defaultLimits.idsPerSegment
		}
		return low
	}
	return defaultLimits
}

// fullBatchBytes is the size from which a batch gains nothing from waiting for more commands. Its
// fixed costs are negligible by then, and its decision can be abbreviated.
func (l *limits) fullBatchBytes() int { return l.minWindow / maxProposals }

// slotOverhead is about the memory that a vote or a decision takes besides its batch. Counting it
// makes a limit in bytes hold for empty batches too.
const slotOverhead = 256

func costOf(p paxos.Proposal) int { return len(p.Input) + slotOverhead }
