package transport

import (
	"testing"

	"multipaxos/internal/seeded"
)

func TestMutants(t *testing.T) { seeded.KillMutants(t, "impl/transport") }
