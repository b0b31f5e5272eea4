package transport

import (
	"testing"

	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/internal/testutil/testenv"
)

func TestMutants(t *testing.T) {
	testenv.Long(t)
	testenv.BeforeRelease(t)
	seeded.KillMutants(t, "impl/transport")
}
