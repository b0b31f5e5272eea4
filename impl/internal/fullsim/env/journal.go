package env

import (
	"fmt"
	"os"
	"path/filepath"

	"multipaxos/impl/journal"
)

// record starts a journal in memory. Like a file, it survives the end of the process.
func (s *Server) record(h journal.Header) (*journal.Recorder, error) {
	j := &journalFile{name: fmt.Sprint(s.Node.ID, "-", s.Node.Starts), w: s.w}
	s.w.journals = append(s.w.journals, j)
	return journal.New(j, h, 0)
}

type journalFile struct {
	w     *World
	name  string
	bytes []byte
}

func (j *journalFile) Write(b []byte) (int, error) {
	j.w.alive()
	j.bytes = append(j.bytes, b...)
	return len(b), nil
}

func (j *journalFile) Truncate(size int64) error {
	j.w.alive()
	j.bytes = j.bytes[:size]
	return nil
}

func (j *journalFile) Close() error { return nil }

// WriteJournals writes the journals of the current cluster to Options.Journal, if that is set.
func (w *World) WriteJournals() error {
	if w.Journal == "" {
		return nil
	}
	if err := os.MkdirAll(w.Journal, 0o755); err != nil {
		return err
	}
	for _, j := range w.journals {
		if err := os.WriteFile(filepath.Join(w.Journal, j.name+journal.Suffix), j.bytes, 0o644); err != nil {
			return err
		}
	}
	return nil
}
