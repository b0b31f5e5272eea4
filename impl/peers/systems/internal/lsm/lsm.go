// Package lsm is the database of the overwrites in Pebble. This library and dragonboat use it with
// the same options, and differ in how they make it durable.
package lsm

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"

	"multipaxos/impl/peers/cluster"
)

// MarkKey holds the position in the log. It is longer than the other keys.
var MarkKey = []byte("mark")

// Open opens or creates the database in dir. Without a write-ahead log, only Flush is durable.
func Open(dir string, withWAL bool) (*pebble.DB, error) {
	o := &pebble.Options{
		DisableWAL:                  !withWAL,
		MemTableSize:                64 << 20,
		MemTableStopWritesThreshold: 4,
		CacheSize:                   320 << 20, // The memtables count against this.
		L0CompactionThreshold:       8,
		L0StopWritesThreshold:       100,
		LBaseMaxBytes:               512 << 20,
	}
	o.Levels[0].BlockSize, o.TargetFileSizes[0] = 32<<10, 32<<20
	// The commands are random bytes.
	o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionNone })
	return pebble.Open(filepath.Join(dir, "pebble"), o)
}

// Put copies a command into a batch.
func Put[T string | []byte](b *pebble.Batch, command T) error {
	op := b.SetDeferred(cluster.KeySize, len(command)-cluster.KeySize)
	copy(op.Key, command)
	copy(op.Value, command[cluster.KeySize:])
	return op.Finish()
}

// Restore puts the commands of a snapshot. Keys are never deleted, so a later snapshot replaces all
// that the database holds.
func Restore(b *pebble.Batch, snapshot io.Reader) error {
	in := bufio.NewReader(snapshot)
	for {
		size, err := binary.ReadUvarint(in)
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		command := make([]byte, size)
		if _, err := io.ReadFull(in, command); err != nil {
			return err
		}
		if err := Put(b, command); err != nil {
			return err
		}
	}
}

// A View is the state of the database at one time.
type View struct{ *pebble.Snapshot }

// WriteSnapshot writes the length and the bytes of each command.
func (v View) WriteSnapshot(w io.Writer) error {
	i, err := v.NewIter(nil)
	if err != nil {
		return err
	}
	out := bufio.NewWriterSize(w, 64<<10)
	for i.First(); i.Valid() && err == nil; i.Next() {
		if key, value := i.Key(), i.Value(); len(key) == cluster.KeySize {
			head := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(key)+len(value)))
			_, _ = out.Write(append(head, key...)) // The next write repeats an error.
			_, err = out.Write(value)
		}
	}
	return errors.Join(i.Close(), out.Flush())
}
