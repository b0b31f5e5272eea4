package datadir

import (
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/paxos"
)

func TestDroppedTailIsLogged(t *testing.T) {
	c := Config{Files: &disk.Memory{}, Identity: disk.Identity{Cluster: "test", Address: 1, Disk: 1}, Join: true}
	crashed, err := disk.Create(c.Files, c.Identity)
	require.NoError(t, err)
	crashed.Append([]paxos.Write{paxos.Promised{BallotNum: paxos.Ballot{N: 1, Leader: 1}}})
	require.NoError(t, crashed.Sync())

	whole, err := c.Files.Read("log-1")
	require.NoError(t, err)
	torn := strings.TrimSuffix(strings.TrimRight(string(whole), "\x00"), "\xff") // without the end mark
	var messages strings.Builder
	s := &Dir{files: c.Files, log: slog.New(slog.NewTextHandler(&messages, nil))}
	require.NoError(t, s.ReplaceFile("log-1", torn))

	for range 2 { // the second start has nothing to drop
		_, err = s.openWAL(&c, disk.Open)
		require.NoError(t, err)
	}
	require.Regexp(t, `^.* level=WARN msg="dropping an incomplete record .* file=log-1 offset=\d+ bytes=\d+\n$`,
		messages.String())
}

// fillingDisk has no room for a new name once it is full.
type fillingDisk struct {
	disk.Memory
	isFull bool
}

func (d *fillingDisk) Rename(from, to string) error {
	if d.isFull {
		return syscall.ENOSPC
	}
	return d.Memory.Rename(from, to)
}

func TestCleanStopOnAFullDiskOnlyWarns(t *testing.T) {
	for _, join := range []bool{false, true} {
		files := new(fillingDisk)
		c := Config{Identity: disk.Identity{Cluster: "test", Address: 1, Disk: 1}, Join: join, Bootstrap: !join}
		for range 2 { // the first start creates the log
			var messages strings.Builder
			s := &Dir{files: files, log: slog.New(slog.NewTextHandler(&messages, nil))}
			files.isFull = false
			wal, err := s.openWAL(&c, disk.Open)
			require.NoError(t, err)

			files.isFull = true
			require.NoError(t, wal.Close())
			require.Regexp(t, `level=WARN msg="cannot record the clean shutdown.*no space left`, messages.String())
		}
	}
}
