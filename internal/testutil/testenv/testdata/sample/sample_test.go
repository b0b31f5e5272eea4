package sample

import (
	"flag"
	"testing"

	_ "multipaxos/internal/testutil/testenv"
)

var _ = flag.Int("seeds", 0, "a flag of this package")

func TestQuick(t *testing.T) { logSize(t) }

func TestLongRun(t *testing.T) { logSize(t) }

func logSize(t *testing.T) {
	size := "full"
	if testing.Short() {
		size = "short"
	}
	t.Log(t.Name() + ":" + size)
}
