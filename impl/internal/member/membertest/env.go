package membertest

import (
	"log/slog"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/paxos"
)

// MaxCommand is member.MaxCommand.
const MaxCommand = 1 << 20

// Env returns the environment of N1, with the limits of a real member. A test in package member
// keeps these equal.
func Env() *base.Env {
	return &base.Env{
		Self:  1,
		Log:   slog.New(slog.DiscardHandler),
		Scale: 1,
		Now:   time.Unix(1000, 0),
		Limits: base.Limits{
			Queue:          base.Usage{Calls: batch.MaxAhead / 2, Bytes: 32 << 20},
			BacklogBytes:   32 << 20,
			HeldBytes:      64 << 20,
			PinnedLogBytes: 128 << 20,
			FetchTimeout:   10 * time.Second,
			IDsPerSegment:  1 << 32,
			CatchupWindow:  4 << 20,
			Proposals:      base.MaxProposals,
			MinWindow:      base.MaxProposals * base.LargeMessage,
			MaxWindow:      4 << 20,
			Sessions:       paxos.DefaultSessions,
		},
	}
}
