// Program pebble measures overwrites with this project's member, whose state is a member.Store on
// Pebble. Each commit syncs Pebble's write-ahead log.
package main

import (
	"errors"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"multipaxos/impl/batch"
	"multipaxos/impl/member"
	"multipaxos/impl/peers/cluster"
	"multipaxos/impl/peers/systems/internal/library"
	"multipaxos/impl/peers/systems/internal/lsm"
)

func main() { cluster.Main(cluster.System{Name: "multipaxos", Start: start, WritesOnly: true}) }

func start(o cluster.Options) (cluster.Node, error) {
	options := library.Options(o)
	options.Store = open
	return library.StartMember(options)
}

// A store's open transaction is an indexed batch, so that commands could read it.
type store struct {
	db *pebble.DB
	tx *pebble.Batch
}

func open(dir string) (member.Store, error) {
	db, err := lsm.Open(dir, true)
	if err != nil {
		return nil, err
	}
	return &store{db, db.NewIndexedBatch()}, nil
}

func (s *store) Apply(command string) string {
	if err := lsm.Put(s.tx, command); err != nil {
		member.Halt(err)
	}
	return ""
}

func (s *store) Commit(mark string) error {
	cluster.Commits.Add(1)
	if err := s.tx.Set(lsm.MarkKey, []byte(mark), nil); err != nil {
		return err
	}
	defer func() {
		// A batch that grows step by step would be copied several times.
		size := s.tx.Len()
		_ = s.tx.Close() // fails only if it is closed already
		s.tx = s.db.NewIndexedBatchWithSize(size + size/8)
	}()
	return s.tx.Commit(pebble.Sync)
}

func (s *store) Mark() (string, error) {
	mark, closer, err := s.db.Get(lsm.MarkKey)
	if errors.Is(err, pebble.ErrNotFound) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	defer closer.Close()
	return string(mark), nil
}

func (s *store) View() (batch.View, error)     { return lsm.View{Snapshot: s.db.NewSnapshot()}, nil }
func (s *store) RestoreFrom(r io.Reader) error { return lsm.Restore(s.tx, r) }
func (s *store) Close() error                  { return errors.Join(s.tx.Close(), s.db.Close()) }
