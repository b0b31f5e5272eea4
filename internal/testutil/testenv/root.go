package testenv

import (
	"os"
	"path"
	"path/filepath"
)

// root is found before any test can change the working directory.
var root = findRoot()

// Root returns the path from the directory of the package under test to the root of the checkout.
// A test that uses Root or [Path] keeps working when its package moves.
func Root() string { return root }

// Path returns the path from the directory of the package under test to a file of the checkout. The
// name is relative to the root, as in "spec/MultiPaxos.tla".
func Path(name string) string { return path.Join(root, name) }

// findRoot looks for the specification, because some directories below the root have a go.mod too.
// A child process of a test may run outside the checkout, and then gets its working directory.
func findRoot() string {
	dir, _ := os.Getwd()
	for up := "."; dir != filepath.Dir(dir); dir, up = filepath.Dir(dir), path.Join(up, "..") {
		if _, err := os.Stat(filepath.Join(up, "spec", "MultiPaxos.tla")); err == nil {
			return up
		}
	}
	return "."
}
