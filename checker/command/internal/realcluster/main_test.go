package realcluster_test

import (
	"os"
	"path/filepath"
	"testing"

	check "multipaxos/checker/command"
	cluster "multipaxos/impl/command"
)

// TestMain lets the test binary act as cluster or check when it is started through a link of that
// name. Building the programs in a child process would hide their source from Go's test cache.
func TestMain(m *testing.M) {
	switch filepath.Base(os.Args[0]) {
	case "cluster":
		cluster.Main()
	case "check":
		check.Main()
	}
	os.Exit(m.Run())
}
