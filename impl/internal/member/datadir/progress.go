package datadir

import (
	"io"
	"sync/atomic"

	"multipaxos/impl/disk"
)

// RestoredBytes returns how much the state machine has read of snapshot files. A restore may take
// any time, and this number tells a long one from one that hangs. It is safe for concurrent use.
func (s *Dir) RestoredBytes() uint64 { return s.restoredBytes.Load() }

// countingKeeper is a batch.Keeper that counts the bytes read from its snapshots.
type countingKeeper struct {
	*disk.Log
	count *atomic.Uint64
}

func (k countingKeeper) OpenState(machine string) (io.ReadCloser, error) {
	file, err := k.Log.OpenState(machine)
	if file, ok := file.(*disk.StateReader); ok && err == nil {
		return countingReader{file, k.count}, nil
	}
	return file, err
}

type countingReader struct {
	*disk.StateReader
	count *atomic.Uint64
}

func (r countingReader) Read(b []byte) (int, error) {
	n, err := r.StateReader.Read(b)
	r.count.Add(uint64(n))
	return n, err
}
