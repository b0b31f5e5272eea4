//go:build unix

package storetest

import (
	"encoding/gob"
	"fmt"
	"os"
	"syscall"
)

// scriptVariable is set in the environment of the child process, to the path of its script.
const scriptVariable = "STORETEST_SCRIPT"

// A script tells the child process what to commit.
type script struct {
	Test         string // the test whose store it is for
	Dir          string
	Version      uint64
	Transactions []transaction
	// Progress is a file to which the child appends a byte before and after each Commit.
	Progress string
}

type transaction struct {
	Commands []string
	Mark     string
}

// runChild is what Check does in the child process. It returns nil only if the script is for
// another test: the process also runs the tests of which that one is a subtest.
func runChild(test, path string, o Options) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var s script
	if err := gob.NewDecoder(file).Decode(&s); err != nil || s.Test != test {
		return err
	}

	if err := s.run(o); err != nil {
		return fmt.Errorf("in the child process: %w", err)
	}
	if err := syscall.Kill(os.Getpid(), syscall.SIGKILL); err != nil { // The store must not be closed.
		return err
	}
	select {}
}

func (s *script) run(o Options) error {
	progress, err := os.OpenFile(s.Progress, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	defer progress.Close()
	store, err := reopen(o.Open, s.Dir, s.Version)
	if err != nil {
		return err
	}
	if err := acceptPauses(); err != nil {
		return err
	}

	for _, t := range s.Transactions {
		for _, input := range t.Commands {
			if _, err := apply(store, input); err != nil {
				return err
			}
		}
		if _, err := progress.WriteString("("); err != nil {
			return err
		}
		if err := commitStore(store, t.Mark); err != nil {
			return err
		}
		if _, err := progress.WriteString(")"); err != nil {
			return err
		}
	}
	return nil
}
