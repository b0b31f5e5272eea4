package membertest

import (
	"log/slog"
	"time"

	"multipaxos/impl/internal/member/base"
)

// MaxCommand is member.MaxCommand. A test in package member keeps the two equal.
const MaxCommand = 1 << 20

// Env returns the environment of N1, with the limits of a real member.
func Env() *base.Env {
	return &base.Env{
		Self:   1,
		Log:    slog.New(slog.DiscardHandler),
		Scale:  1,
		Now:    time.Unix(1000, 0),
		Limits: base.DefaultLimits,
	}
}
