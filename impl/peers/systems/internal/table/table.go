// Package intern is the database of the overwrites. This library and dragonboat use it in the same
// way: commands go into one open transaction of bbolt, which ends when the system asks for that.
package table

import (
	"bufio"
	"encoding/binary"
	"io"

	bolt "go.etcd.io/bbolt"

	"multipaxos/impl/peers/cluster"
)

var bucket, markKey = []byte("table"), []byte("mark") // The mark's key is longer than the others.

// A Table holds the latest command for each key.
type Table struct {
	db *bolt.DB
	tx *bolt.Tx
}

// Open opens or creates the table in dir.
func Open(dir string) (t *Table, err error) {
	t = new(Table)
	options := &bolt.Options{InitialMmapSize: 64 << 30, FreelistType: bolt.FreelistMapType}
	if t.db, err = bolt.Open(dir+"/table.db", 0o600, options); err != nil {
		return nil, err
	}
	if t.tx, err = t.db.Begin(true); err == nil {
		_, err = t.tx.CreateBucketIfNotExists(bucket)
	}
	return t, err
}

// Put stores a command. The caller must not change it afterwards.
func (t *Table) Put(command []byte) error {
	return t.tx.Bucket(bucket).Put(command[:cluster.KeySize], command[cluster.KeySize:])
}

// Commit makes the commands so far durable, together with a mark.
func (t *Table) Commit(mark string) (err error) {
	cluster.Commits.Add(1)
	if err = t.tx.Bucket(bucket).Put(markKey, []byte(mark)); err != nil {
		return err
	}
	if err = t.tx.Commit(); err == nil {
		t.tx, err = t.db.Begin(true)
	}
	return err
}

// Mark returns the mark of the last Commit.
func (t *Table) Mark() (string, error) { return string(t.tx.Bucket(bucket).Get(markKey)), nil }

// Close discards the open transaction.
func (t *Table) Close() error {
	_ = t.tx.Rollback()
	return t.db.Close()
}

// RestoreFrom puts the commands of a snapshot. Keys are never deleted, so a later snapshot replaces
// all that the table holds.
func (t *Table) RestoreFrom(snapshot io.Reader) error {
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
		if err := t.Put(command); err != nil {
			return err
		}
	}
}

// A Snapshot is the state of a table at a commit.
type Snapshot struct{ tx *bolt.Tx }

// Snapshot returns the state of the last Commit.
func (t *Table) Snapshot() (Snapshot, error) {
	tx, err := t.db.Begin(false)
	return Snapshot{tx}, err
}

// WriteSnapshot writes the length and the bytes of each command.
func (s Snapshot) WriteSnapshot(w io.Writer) error {
	out := bufio.NewWriterSize(w, 64<<10)
	c := s.tx.Bucket(bucket).Cursor()
	for key, value := c.First(); key != nil; key, value = c.Next() {
		if len(key) != cluster.KeySize {
			continue
		}
		head := binary.AppendUvarint(out.AvailableBuffer(), uint64(len(key)+len(value)))
		_, _ = out.Write(append(head, key...)) // The next write repeats an error.
		if _, err := out.Write(value); err != nil {
			return err
		}
	}
	return out.Flush()
}

// Close releases the snapshot.
func (s Snapshot) Close() error { return s.tx.Rollback() }
