package datadir_test

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/batch"
	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/datadir"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/store"
	"multipaxos/impl/internal/server/backup"
	"multipaxos/impl/internal/server/storedirs"
	"multipaxos/impl/paxos"
)

const errInjected = syscall.EIO

// A host has a data directory in memory, on which operations can fail.
type host struct {
	disk.Memory
	t     *testing.T
	wal   *disk.Log // of the last open
	log   strings.Builder
	fails func(operation, name string) bool // or nil
	held  int                               // locks, and files that are open for reading
}

func (h *host) hook(operation, name string) error {
	if h.fails != nil && h.fails(operation, name) {
		return errInjected
	}
	return nil
}

func (h *host) fail(operation string) { h.fails = func(o, _ string) bool { return o == operation } }

func (h *host) List() ([]string, error) {
	if err := h.hook("list", ""); err != nil {
		return nil, err
	}
	return h.Memory.List()
}

func (h *host) Lock() (io.Closer, error) {
	h.held++
	return handle{host: h}, nil
}

func (h *host) Open(name string) (io.ReadCloser, error) {
	data, err := h.Read(name)
	if err := cmp.Or(err, h.hook("open", name)); err != nil {
		return nil, err
	}
	h.held++
	return handle{bytes.NewReader(data), h}, nil
}

type handle struct {
	*bytes.Reader
	host *host
}

func (f handle) ReadAt(b []byte, at int64) (int, error) {
	if err := f.host.hook("read", ""); err != nil {
		return 0, err
	}
	return f.Reader.ReadAt(b, at)
}

func (f handle) Close() error {
	f.host.held--
	return nil
}

func (h *host) has(name string) bool {
	_, exists, err := datadir.ReadFile(h, name)
	require.NoError(h.t, err)
	return exists
}

// open opens the directory as N1. The default state machine is a text.
func (h *host) open(c datadir.Config) (*datadir.Dir, error) {
	c.Files, c.Identity = membertest.HookFiles(h, h.hook), disk.Identity{Address: 1, Disk: 1}
	if c.NewMachine == nil {
		c.NewMachine = machines(text{})
	}
	before := h.held
	d, wal, err := datadir.Open(c, slog.New(slog.NewTextHandler(&h.log, nil)))
	if err != nil {
		require.Equal(h.t, before, h.held, "the directory stays locked after: %v", err)
	}
	h.wal = wal
	return d, err
}

func (h *host) mustOpen(c datadir.Config) *datadir.Dir {
	d, err := h.open(c)
	require.NoError(h.t, err)
	return d
}

func checkpointAt(slot paxos.Slot, snapshot string) paxos.Checkpointed {
	return paxos.Checkpointed{Slot: slot, First: slot,
		State: paxos.State{Machine: snapshot, Voters: paxos.Voters{{Address: 1, Disk: 1}}}}
}

// A text is a state machine with the versions 1 to 1+upgrades. A version drops the digits above it,
// and none accepts an exclamation mark.
type text struct {
	state             string
	upgrades, version uint64
}

func machines(initial text) func() paxos.StateMachine {
	return func() paxos.StateMachine { return batch.New(new(initial)) }
}

func (m *text) Apply(string) string                { return "" }
func (m *text) Snapshot() string                   { return m.state }
func (m *text) Versions() (lowest, highest uint64) { return 1, 1 + m.upgrades }
func (m *text) Begin(version uint64)               { m.version = version }

// Restore works only on a new instance.
func (m *text) Restore(snapshot string) error {
	m.state += strings.TrimRight(snapshot, "123456789"[m.version:])
	if strings.Contains(snapshot, "!") {
		return errors.New("unexpected exclamation mark")
	}
	return nil
}

// A viewedText is a batch.Viewer, and its own view.
type viewedText struct {
	text
	closeErr error
}

func (m *viewedText) View() (batch.View, error)       { return m, nil }
func (m *viewedText) WriteSnapshot(w io.Writer) error { return batch.WriteText(w, m.state) }
func (m *viewedText) Close() error                    { return m.closeErr }
func (m *viewedText) RestoreFrom(r io.Reader) error   { return batch.RestoreFrom(&m.text, r) }

// withStores adds stores of a text to a configuration.
func withStores(t *testing.T, c datadir.Config, dirs storedirs.Dirs, initial text) datadir.Config {
	c.Stores = store.NewSet(dirs, func(dir string) (store.Store, error) {
		m := new(initial)
		s, err := membertest.OpenFileStore(dir, m)
		return struct {
			store.Store
			store.Versioned
		}{s, m}, err
	})
	t.Cleanup(func() { _ = c.Stores.Close() }) // the test may have closed it
	c.NewMachine = func() paxos.StateMachine { return batch.New(c.Stores.NewMachine()) }
	return c
}

func backupOf(t *testing.T, h backup.Header, snapshot string) string {
	var b strings.Builder
	h.Length = int64(len(snapshot))
	require.NoError(t, backup.Write(&b, h, func(w io.Writer) error { return batch.WriteText(w, snapshot) }))
	return b.String()
}

func restoring(input string) datadir.Config {
	return datadir.Config{Bootstrap: true, Backup: strings.NewReader(input), MachineName: "text"}
}

func stateOf(m paxos.StateMachine) string { return m.(*batch.Machine).Inner().Snapshot() }

// isInitial reports whether a machine has the state with which a cluster begins.
func isInitial(m paxos.StateMachine) bool {
	_, hasSeed := m.(*batch.Machine).SessionSeed()
	return hasSeed
}
