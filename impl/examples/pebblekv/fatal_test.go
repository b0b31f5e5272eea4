package main

import (
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

// A smallDisk refuses writes to Pebble's log once it is full.
type smallDisk struct {
	vfs.FS
	full atomic.Bool
}

type smallFile struct {
	vfs.File
	disk *smallDisk
}

func (d *smallDisk) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	file, err := d.FS.Create(name, category)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return file, err
	}
	return smallFile{file, d}, nil
}

func (f smallFile) Write(p []byte) (int, error) {
	if f.disk.full.Load() {
		return 0, syscall.ENOSPC
	}
	return f.File.Write(p)
}

func TestFailedCommitStopsOnlyTheMember(t *testing.T) {
	disk := &smallDisk{FS: vfs.Default}
	options := member.Options{
		Cluster: "full", Self: 1, Members: map[paxos.NodeID]string{1: "127.0.0.1:0"}, Dir: t.TempDir(),
		Bootstrap: true, Log: slog.New(slog.DiscardHandler),
		Store: func(dir string) (member.Store, error) { return openOn(disk, dir) },
	}
	m, err := member.Start(options)
	require.NoError(t, err)
	_, err = m.Invoke(t.Context(), "put color blue")
	require.NoError(t, err)

	disk.full.Store(true)
	_, _ = m.Invoke(t.Context(), "get color") // A backup commits only if something was applied.
	_ = m.Backup(t.Context(), io.Discard)
	<-m.Done()
	require.ErrorIs(t, m.Err(), member.ErrDisk)
	require.ErrorIs(t, m.Err(), syscall.ENOSPC)
	_ = m.Close() // It repeats the error.

	// Close has released the database, so the same process can start again.
	disk.full.Store(false)
	options.Bootstrap = false
	m, err = member.Start(options)
	require.NoError(t, err)
	defer m.Close()
	output, err := m.Invoke(t.Context(), "get color")
	require.NoError(t, err)
	require.Equal(t, "ok blue", output)
}
