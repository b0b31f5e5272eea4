package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// flaky is a directory in which exactly one operation fails. If the error were ignored, all else
// would seem to work.
type flaky struct {
	Memory
	left int // operations before the one that fails
	open int // files and locks
}

func (f *flaky) next() error {
	if f.left--; f.left == -1 {
		return errDisk
	}
	return nil
}

// attempt runs an operation, unless it is the one to fail.
func attempt[T any](f *flaky, operation func() (T, error)) (result T, err error) {
	if err := f.next(); err != nil {
		return result, err
	}
	return operation()
}

func (f *flaky) Make() error             { return f.next() }
func (f *flaky) List() ([]string, error) { return attempt(f, f.Memory.List) }
func (f *flaky) Lock() (io.Closer, error) {
	return attempt(f, func() (io.Closer, error) { return f.track(nil, nil), nil })
}
func (f *flaky) Read(name string) ([]byte, error) {
	return attempt(f, func() ([]byte, error) { return f.Memory.Read(name) })
}
func (f *flaky) Open(name string) (io.ReadCloser, error) {
	return attempt(f, func() (io.ReadCloser, error) { return f.track(nil, must(f.Memory.Open(name))), nil })
}
func (f *flaky) Create(name string) (File, error) {
	return attempt(f, func() (File, error) { return f.track(must(f.Memory.Create(name)), nil), nil })
}
func (f *flaky) Rename(from, to string) error {
	return errors.Join(f.next(), f.Memory.Rename(from, to))
}
func (f *flaky) Remove(name string) error { return errors.Join(f.next(), f.Memory.Remove(name)) }

func (f *flaky) track(w io.Writer, r io.Reader) *flakyFile {
	f.open++
	return &flakyFile{dir: f, w: w, Reader: r}
}

type flakyFile struct {
	io.Reader
	dir    *flaky
	w      io.Writer
	closed bool
}

func (f *flakyFile) ReadAt(b []byte, at int64) (int, error) {
	return attempt(f.dir, func() (int, error) { return f.Reader.(io.ReaderAt).ReadAt(b, at) })
}
func (f *flakyFile) Write(b []byte) (int, error) {
	return attempt(f.dir, func() (int, error) { return f.w.Write(b) })
}
func (f *flakyFile) Sync() error { return f.dir.next() }
func (f *flakyFile) Close() error {
	if !f.closed {
		f.closed = true
		f.dir.open--
	}
	return f.dir.next()
}

// TestEverySingleFailureIsReported fails each file operation in turn. The step that contains it
// must return the error, and Close must then release everything.
func TestEverySingleFailureIsReported(t *testing.T) {
	setLarge(t, 100)
	for failing := 0; ; failing++ {
		files := &flaky{left: failing}
		var log *Log
		open := func(with func(Files, Identity) (*Log, error)) func() error {
			return func() (err error) { log, err = with(files, node); return err }
		}
		closeLog := func() error { l := log; log = nil; return l.Close() }
		votes := func() error {
			for slot := range paxos.Slot(10) {
				log.Append(vote(10 + slot))
			}
			return log.Sync()
		}
		steps := []func() error{
			open(Create), votes,
			func() error { log.Append(checkpoint(2, "small")); return log.Sync() },
			func() error { log.Append(checkpoint(3, strings.Repeat("a", large))); return log.Sync() },
			votes,
			func() error {
				reference := log.Keep(func(w io.Writer) error {
					_, _ = w.Write(make([]byte, piece+1)) // A state machine may ignore errors.
					return nil
				})
				if err := log.Store(4, reference); err != nil {
					return err
				}
				log.Append(checkpoint(4, reference))
				return log.Sync()
			},
			func() error { r, err := inspect(files, false); return errors.Join(append(r.Damage, err)...) },
			func() error { log.Append(checkpoint(5, "small")); return log.Sync() },
			func() error { log.Append(checkpoint(6, strings.Repeat("b", large))); return log.Sync() },
			closeLog, open(OpenKept), closeLog, open(Open), closeLog,
		}
		for i, step := range steps {
			err := step()
			if files.left < 0 {
				require.ErrorIs(t, err, errDisk, "operation %d, in step %d", failing, i)
				break
			}
			require.NoError(t, err)
		}
		if log != nil {
			_ = log.Close()
		}
		require.Zero(t, files.open, "operation %d", failing)
		if files.left >= 0 {
			return
		}
	}
}

func TestDropRemovesAnIncompleteSnapshot(t *testing.T) {
	files := &flaky{left: -1}
	log, err := Create(files, node)
	require.NoError(t, err)
	for _, size := range []int{1, piece} {
		w := log.NewState()
		_, err = w.Write(make([]byte, size))
		require.NoError(t, err)
		w.Drop()
	}
	require.NoError(t, log.clean())
	require.NoError(t, log.Close())
	requireFiles(t, files, "log-1")
	require.Zero(t, files.open)
}

func TestRecordWithInvalidWriteIsDamage(t *testing.T) {
	files := &Memory{}
	log, err := Create(files, node)
	require.NoError(t, err)
	log.record, log.unsynced = append(log.record, 0xfe), 1
	require.NoError(t, log.Close())
	r, err := Inspect(files)
	require.NoError(t, err)
	require.ErrorContains(t, errors.Join(r.Damage...), "invalid write")
	_, err = Open(files, node)
	require.ErrorContains(t, err, "invalid write")
}

func TestInspectAgreesWithOpenOnMissingTruncatedAndForeignSegments(t *testing.T) {
	files, log := newParts(t)
	require.NoError(t, log.clean())
	foreign, other := &Memory{}, node
	other.Disk++
	_, err := Create(foreign, other)
	require.NoError(t, err)
	for _, p := range log.earlier {
		name := segmentName(p.number)
		whole := must(files.Read(name))
		for want, bytes := range map[string][]byte{
			"the segment is missing":  nil,
			"the intact records end":  slices.Clone(whole[:len(whole)-alignment]),
			"belongs to another node": must(foreign.Read("log-1")),
		} {
			r, err := Inspect(files.with(name, bytes))
			require.NoError(t, err)
			require.ErrorContains(t, errors.Join(r.Damage...), want)
			_, err = Open(files.with(name, bytes), node)
			require.ErrorContains(t, err, want)
		}
	}
	require.NotEmpty(t, log.earlier)
}

func TestOnlyAnotherConfigurationGetsTheHintAboutInitialMembers(t *testing.T) {
	otherConfig := node
	otherConfig.Config++
	require.ErrorContains(t, wrongIdentity(node, otherConfig), "InitialMembers")

	otherDisk, otherCluster, otherNode := node, otherConfig, otherConfig
	otherDisk.Disk++
	otherCluster.Cluster += "2"
	otherNode.Address++
	for _, other := range []Identity{otherDisk, otherCluster, otherNode} {
		require.NotContains(t, wrongIdentity(node, other).Error(), "InitialMembers")
	}
}

func TestDirReportsErrorsOfTheFileSystem(t *testing.T) {
	root := Dir(t.TempDir())
	missing := Dir(root.path("missing"))
	_, err := missing.Create("file")
	require.ErrorIs(t, err, fs.ErrNotExist)
	require.ErrorIs(t, missing.sync(), fs.ErrNotExist)
	require.ErrorIs(t, root.Rename("missing", "file"), fs.ErrNotExist)
	require.NoError(t, os.WriteFile(root.path("file"), nil, 0o600))
	require.ErrorContains(t, Dir(root.path("file")).Make(), "not a directory")

	defer func() { fsync = (*os.File).Sync }()
	fsync = func(*os.File) error { return errDisk }
	require.ErrorIs(t, Dir(filepath.Join(string(missing), "data")).Make(), errDisk)
}

func TestRenameInMemoryReplacesTheTarget(t *testing.T) {
	files := &Memory{}
	for _, name := range []string{"old", "new"} {
		_, err := io.WriteString(must(files.Create(name)), name)
		require.NoError(t, err)
	}
	require.NoError(t, files.Rename("new", "old"))
	require.Equal(t, "new", string(must(files.Read("old"))))
	require.ErrorIs(t, files.Rename("new", "other"), fs.ErrNotExist)
}

// A failed checkpoint is repeated many times a second, so a file left behind would fill the disk.
func TestFailedSnapshotLeavesNoFile(t *testing.T) {
	setLarge(t, 100)
	for failing := range 8 {
		files := &flaky{left: -1}
		log := must(Create(files, node))
		for range 2 {
			log.Discard(log.Keep(func(w io.Writer) error { _, err := w.Write(make([]byte, large)); return err }))
		}

		files.left = failing
		snapshot := strings.Repeat("x", large)
		if log.Store(1, snapshot) == nil {
			log.Discard(snapshot)
		}
		files.left = -1
		require.NoError(t, log.clean())
		require.NoError(t, log.Close())
		requireFiles(t, files, "log-1")
	}
}
