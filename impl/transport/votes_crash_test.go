package transport

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

// volatileFiles keep only what is synced, and lose power after a number of operations.
type volatileFiles struct {
	disk.Memory
	left int
}

func (v *volatileFiles) losesPower() bool {
	v.left--
	return v.left < 0
}

func (v *volatileFiles) Create(name string) (disk.File, error) {
	if v.losesPower() {
		return nil, io.ErrClosedPipe
	}
	durable, err := v.Memory.Create(name)
	return &volatileFile{files: v, durable: durable}, err
}

func (v *volatileFiles) Rename(from, to string) error {
	if v.losesPower() {
		return io.ErrClosedPipe
	}
	return v.Memory.Rename(from, to)
}

type volatileFile struct {
	bytes.Buffer
	files   *volatileFiles
	durable disk.File
}

func (f *volatileFile) Close() error { return nil }

func (f *volatileFile) Sync() error {
	if f.files.losesPower() {
		return io.ErrClosedPipe
	}
	_, err := f.WriteTo(f.durable)
	return err
}

func TestSavedReportsSurviveAPowerFailure(t *testing.T) {
	for operations := 3; operations < 10; operations++ {
		files := &volatileFiles{left: operations}
		var saved paxos.Slot
		for writeVotes(files, "peers", map[paxos.NodeID]record{2: {Votes: Votes{5, saved + 1}}}) == nil {
			saved++
		}

		data, err := files.Read("peers")
		require.NoError(t, err)
		var reports map[paxos.NodeID]savedReport
		require.NoError(t, json.Unmarshal(data, &reports))
		require.Equal(t, saved, reports[2].Last)
	}
}
