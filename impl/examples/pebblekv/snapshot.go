package main

import (
	"bufio"
	"cmp"
	"io"

	"github.com/cockroachdb/pebble/v2"

	"multipaxos/impl/batch"
	"multipaxos/impl/examples/internal/pairs"
)

// restoreBatch bounds the bytes of one transaction of a restore, which Pebble holds in memory.
const restoreBatch = 4 << 20

type view struct{ *pebble.Snapshot }

func (s *store) View() (batch.View, error) { return view{s.db.NewSnapshot()}, nil }

// WriteSnapshot leaves out the mark, which differs from node to node.
func (v view) WriteSnapshot(w io.Writer) error {
	iter, err := v.NewIter(&pebble.IterOptions{UpperBound: []byte(markKey)})
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(w, 64<<10)
	for iter.First(); iter.Valid() && err == nil; iter.Next() {
		var value []byte
		if value, err = iter.ValueAndErr(); err == nil {
			err = pairs.Write(out, iter.Key()[len(dataPrefix):], value)
		}
	}
	// An unreadable block ends the loop as the last key does. Close tells them apart.
	return cmp.Or(err, iter.Close(), out.Flush())
}

func (s *store) RestoreFrom(snapshot io.Reader) error {
	return pairs.ForEach(snapshot, func(key, value []byte) error {
		if err := s.tx.Set(append([]byte(dataPrefix), key...), value, nil); err != nil {
			return err
		}
		if s.tx.Len() < restoreBatch {
			return nil
		}
		return s.commitAndBegin()
	})
}
