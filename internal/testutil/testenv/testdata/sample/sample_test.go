package sample

import (
	"flag"
	"testing"

	"multipaxos/internal/testutil/testenv"
)

var _ = flag.Int("seeds", 0, "a flag of this package")

func TestQuick(t *testing.T) {
	if testenv.Short() {
		t.Log("ran:short")
	} else {
		t.Log("ran:full")
	}
}

func TestLongRun(t *testing.T) {
	testenv.Long(t)
	t.Log("ran:long")
}
