package apply

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
)

func TestInstanceDetectsThatTheReplicaIsOutOfStep(t *testing.T) {
	for name, step := range map[string]func(*instance){
		"another batch":     func(i *instance) { i.Apply("bob") },
		"an early snapshot": func(i *instance) { require.Empty(t, i.Snapshot()) },
	} {
		i := newInstance(membertest.NewLedger(), slog.New(slog.DiscardHandler), time.Now)
		(&Job{instance: i}).applyBatch(applyStep{input: "anne"}, time.Now)
		step(i)
		require.ErrorIs(t, i.err(), errOutOfStep, name)
	}
}
