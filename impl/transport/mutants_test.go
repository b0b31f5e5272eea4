package transport

import (
	"testing"

	"multipaxos/internal/testutil/seeded"
)

func TestMutants(t *testing.T) { seeded.KillMutants(t, "impl/transport") }
