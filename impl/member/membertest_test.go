package member

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/membertest"
)

func TestComponentsAreTestedWithTheRealLimits(t *testing.T) {
	require.Equal(t, MaxCommand, membertest.MaxCommand)
}
