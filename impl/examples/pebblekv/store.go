package main

import (
	"errors"
	"log/slog"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"multipaxos/impl/member"
)

// A store keeps keys and values in Pebble. The member never calls two of its methods at once, so it
// needs no lock.
type store struct {
	db *pebble.DB
	// tx is the open transaction. Commands and queries must read through it, also when they iterate:
	// db has only the last commit, which differs from node to node.
	tx *pebble.Batch
}

// Pebble has one key space. The prefix keeps the clients' keys below the mark.
const (
	dataPrefix = "d"
	markKey    = "m"
)

func openStore(dir string) (member.Store, error) { return openOn(nil, dir) }

// openOn lets tests replace the file system.
func openOn(fs vfs.FS, dir string) (member.Store, error) {
	db, err := pebble.Open(dir, &pebble.Options{
		FS:     fs,
		Logger: logger{pebble.DefaultLogger},
		// A batch of over half a memtable forces a flush, and the member's batches reach 8 MiB.
		MemTableSize:                64 << 20,
		MemTableStopWritesThreshold: 4,
		CacheSize:                   320 << 20, // The memtables count against this.
		// By default, Pebble exits before the read returns its error, and nothing names the remedy.
		EventListener: &pebble.EventListener{DataCorruption: func(info pebble.DataCorruptionInfo) {
			slog.Error("Pebble has found a damaged file", "path", info.Path)
		}},
	})
	if err != nil {
		return nil, err
	}
	return &store{db, db.NewIndexedBatch()}, nil
}

func (s *store) Close() error { return errors.Join(s.tx.Close(), s.db.Close()) }

// Apply executes "put KEY VALUE", "delete KEY" or a query.
func (s *store) Apply(input string) (output string) {
	verb, rest, _ := strings.Cut(input, " ")
	key, value, _ := strings.Cut(rest, " ")

	var err error
	switch verb {
	case "put":
		err = s.tx.Set([]byte(dataPrefix+key), []byte(value), nil)
	case "delete":
		err = s.tx.Delete([]byte(dataPrefix+key), nil)
	default:
		return s.Read(input)
	}
	if err != nil {
		member.Halt(err)
	}
	return "ok"
}

// Read answers "get KEY".
func (s *store) Read(query string) (output string) {
	key, isGet := strings.CutPrefix(query, "get ")
	if !isGet {
		return "error expected the query get, or the command put or delete"
	}
	value, found, err := s.get(dataPrefix + key)
	if err != nil {
		member.Halt(err) // The other nodes can read this key, so no output would be right.
	}
	if !found {
		return "refused unknown-key"
	}
	return "ok " + value
}

func (s *store) get(key string) (value string, found bool, err error) {
	borrowed, closer, err := s.tx.Get([]byte(key))
	if errors.Is(err, pebble.ErrNotFound) {
		return "", false, nil
	} else if err != nil {
		return "", false, err
	}
	value = string(borrowed)
	return value, true, closer.Close()
}

func (s *store) Commit(mark string) error {
	if err := s.tx.Set([]byte(markKey), []byte(mark), nil); err != nil {
		return err
	}
	return s.commitAndBegin()
}

func (s *store) commitAndBegin() error {
	size := s.tx.Len()
	err := errors.Join(commit(s.tx), s.tx.Close())
	s.tx = s.db.NewIndexedBatchWithSize(size) // A growing batch is copied again and again.
	return err
}

func (s *store) Mark() (string, error) {
	mark, _, err := s.get(markKey)
	return mark, err
}
