package membertest

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"sync/atomic"

	"multipaxos/impl/batch"
	"multipaxos/impl/paxos"
	"multipaxos/internal/system/ospath"
)

// FileStore makes a member.Store of a state machine in memory. Each commit rewrites one file.
type FileStore struct {
	paxos.StateMachine
	path  string
	views atomic.Int32
}

// OpenFileStore opens the store in dir, and restores machine from it.
func OpenFileStore(dir string, machine paxos.StateMachine) (*FileStore, error) {
	s := &FileStore{StateMachine: machine, path: ospath.Join(dir, "state")}
	mark, snapshot, err := s.committed()
	if err != nil || mark == "" {
		return s, err
	}
	return s, machine.Restore(snapshot)
}

func (s *FileStore) committed() (mark, snapshot string, err error) {
	text, err := os.ReadFile(s.path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", "", nil
	} else if err != nil {
		return "", "", err
	}
	quoted, snapshot, _ := strings.Cut(string(text), "\n")
	mark, err = strconv.Unquote(quoted)
	return mark, snapshot, err
}

// Commit writes the file.
func (s *FileStore) Commit(mark string) error {
	return os.WriteFile(s.path, []byte(strconv.Quote(mark)+"\n"+s.Snapshot()), 0o600)
}

// Mark returns the mark in the file.
func (s *FileStore) Mark() (string, error) {
	mark, _, err := s.committed()
	return mark, err
}

// View returns the state in the file. It fails if the state machine has another one.
func (s *FileStore) View() (batch.View, error) {
	_, snapshot, err := s.committed()
	if err != nil {
		return nil, err
	}
	if snapshot != s.Snapshot() {
		return nil, errors.New("View was called with uncommitted changes")
	}
	s.views.Add(1)
	return fileView{s, snapshot}, nil
}

// RestoreFrom restores the state machine.
func (s *FileStore) RestoreFrom(snapshot io.Reader) error {
	return batch.RestoreFrom(s.StateMachine, snapshot)
}

// Close fails if a view is open.
func (s *FileStore) Close() error {
	if s.views.Load() != 0 {
		return errors.New("Close was called with an open view")
	}
	return nil
}

type fileView struct {
	store    *FileStore
	snapshot string
}

func (v fileView) WriteSnapshot(w io.Writer) error { return batch.WriteText(w, v.snapshot) }

func (v fileView) Close() error {
	v.store.views.Add(-1)
	return nil
}
