package transport

import (
	"testing"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/internal/testutil/testenv"
)

func TestMutants(t *testing.T) {
	testenv.Need(t, testenv.Release)
	seeded.KillMutants(t, "impl/transport")
}
