package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"

	"multipaxos/impl/batch"
	"multipaxos/impl/examples/internal/pairs"
	"multipaxos/impl/member"
)

// A store keeps documents in bbolt. The member never calls two of its methods at once, so it needs
// no lock.
type store struct {
	db *bolt.DB
	tx *bolt.Tx // the open transaction
}

var (
	documentsBucket = []byte("documents")
	metaBucket      = []byte("meta")
	markKey         = []byte("mark")
)

const (
	maxKeySize = 1024
	// mapSize must exceed the size of the file. To enlarge its memory map, bbolt waits for all
	// readers, and a view may stay open for minutes. The map takes only address space.
	mapSize = 256 << 30
	// restoreBatch bounds the bytes of one transaction of a restore, which bbolt holds in memory.
	restoreBatch = 4 << 20
)

// guard runs a function that uses the database. bbolt reports a damaged page by a panic, and a
// truncated file by a fault in its memory map. In Apply, the member would take a panic for the
// command's fault, and go on.
func guard(use func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if reason := recover(); reason != nil {
			err = fmt.Errorf("bbolt cannot read its file: %v", reason)
		}
	}()
	return use()
}

func openStore(dir string) (member.Store, error) {
	s := &store{}
	err := guard(func() (err error) {
		s.db, err = bolt.Open(dir+"/documents.db", 0o600,
			&bolt.Options{InitialMmapSize: mapSize, FreelistType: bolt.FreelistMapType, Timeout: time.Second})
		if err == nil {
			s.tx, err = s.db.Begin(true)
		}
		for _, name := range [][]byte{documentsBucket, metaBucket} {
			if err == nil {
				_, err = s.tx.CreateBucketIfNotExists(name)
			}
		}
		return err
	})
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *store) Close() error {
	if s.db == nil {
		return nil
	}
	if s.tx != nil {
		_ = s.tx.Rollback() // After a failure, the transaction may have ended already.
	}
	return s.db.Close()
}

// Apply executes "put KEY DOCUMENT", "delete KEY" or a query.
func (s *store) Apply(input string) (output string) {
	verb, rest, _ := strings.Cut(input, " ")
	key, document, _ := strings.Cut(rest, " ")
	if key == "" || len(key) > maxKeySize {
		// bbolt would return an error, and one such command would halt every member.
		return fmt.Sprintf("error a key has 1 to %d bytes", maxKeySize)
	}

	var err error
	switch verb {
	case "put":
		err = guard(func() error { return s.tx.Bucket(documentsBucket).Put([]byte(key), []byte(document)) })
	case "delete":
		err = guard(func() error { return s.tx.Bucket(documentsBucket).Delete([]byte(key)) })
	default:
		return s.Read(input)
	}
	if err != nil {
		member.Halt(err)
	}
	return "ok"
}

// Read answers "get KEY" in the open transaction. Another would see only the last commit.
func (s *store) Read(query string) (output string) {
	key, isGet := strings.CutPrefix(query, "get ")
	if !isGet {
		return "error expected the query get, or the command put or delete"
	}
	output = "refused unknown-key"
	err := guard(func() error {
		// Get would not tell an empty document from none.
		found, document := s.tx.Bucket(documentsBucket).Cursor().Seek([]byte(key))
		if found != nil && string(found) == key {
			output = "ok " + string(document)
		}
		return nil
	})
	if err != nil {
		member.Halt(err)
	}
	return output
}

func (s *store) Commit(mark string) error {
	return guard(func() error {
		if err := s.tx.Bucket(metaBucket).Put(markKey, []byte(mark)); err != nil {
			return err
		}
		return s.commitAndBegin()
	})
}

func (s *store) commitAndBegin() (err error) {
	if err = s.tx.Commit(); err == nil {
		s.tx, err = s.db.Begin(true)
	}
	return err
}

func (s *store) Mark() (mark string, err error) {
	err = guard(func() error {
		mark = string(s.tx.Bucket(metaBucket).Get(markKey))
		return nil
	})
	return mark, err
}

// A view is a read transaction.
type view struct{ tx *bolt.Tx }

func (s *store) View() (batch.View, error) {
	tx, err := s.db.Begin(false)
	if err != nil {
		return nil, err
	}
	return view{tx}, nil
}

func (v view) Close() error { return v.tx.Rollback() }

// WriteSnapshot writes each key and its document, in the order of the keys. Tx.WriteTo would not
// do: equal states have different pages, and the file includes the mark.
func (v view) WriteSnapshot(w io.Writer) error {
	out := bufio.NewWriterSize(w, 64<<10)
	err := guard(func() error {
		documents := v.tx.Bucket(documentsBucket)
		search := documents.Cursor()
		return documents.ForEach(func(key, document []byte) error {
			// A scan ignores the keys of the inner pages, so it would miss damage that misleads Read.
			if found, _ := search.Seek(key); !bytes.Equal(found, key) {
				return errors.New("bbolt lists a key that it cannot find")
			}
			return pairs.Write(out, key, document)
		})
	})
	if err != nil {
		return err
	}
	return out.Flush()
}

func (s *store) RestoreFrom(snapshot io.Reader) error {
	uncommitted := 0
	return pairs.ForEach(snapshot, func(key, document []byte) error {
		documents := s.tx.Bucket(documentsBucket)
		documents.FillPercent = 1 // The keys are sorted, so no page needs room for later ones.
		if err := documents.Put(key, document); err != nil {
			return err
		}
		if uncommitted += len(key) + len(document); uncommitted < restoreBatch {
			return nil
		}
		uncommitted = 0
		return s.commitAndBegin()
	})
}
