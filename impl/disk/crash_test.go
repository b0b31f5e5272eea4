package disk

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

var errDisk = errors.New("input/output error")

// fragile is a directory whose disk fails at one operation and all later ones. Unsynced
// writes may be lost.
type fragile struct {
	files   map[string]*fragileFile
	durable map[string]*fragileFile // the names that survive a crash
	left    int                     // operations until the disk fails
}

type fragileFile struct {
	disk          *fragile
	synced, bytes []byte
}

func (f *fragile) fails() error {
	f.left--
	if f.left < 0 {
		return errDisk
	}
	return nil
}

func (f *fragile) String() string           { return "fragile" }
func (f *fragile) Make() error              { return nil }
func (f *fragile) Lock() (io.Closer, error) { return io.NopCloser(nil), nil }
func (f *fragile) List() ([]string, error)  { return slices.Sorted(maps.Keys(f.files)), f.fails() }
func (f *fragile) Read(name string) ([]byte, error) {
	return slices.Clone(f.files[name].bytes), f.fails()
}
func (f *fragile) Open(name string) (io.ReadCloser, error) {
	if f.files[name] == nil {
		return nil, fs.ErrNotExist
	}
	return openBytes(f.files[name].bytes), f.fails()
}
func (f *fragile) Create(name string) (File, error) {
	if err := f.fails(); err != nil {
		return nil, err
	}
	f.files[name] = &fragileFile{disk: f}
	return f.files[name], nil
}
func (f *fragile) Rename(from, to string) error {
	f.files[to] = f.files[from]
	delete(f.files, from)
	if err := f.fails(); err != nil {
		return err
	}
	f.durable = maps.Clone(f.files)
	return nil
}
func (f *fragile) Remove(name string) error {
	delete(f.files, name)
	return f.fails()
}

func (f *fragileFile) Write(b []byte) (int, error) {
	f.bytes = append(f.bytes, b...)
	return len(b), f.disk.fails()
}
func (f *fragileFile) Sync() error {
	if err := f.disk.fails(); err != nil {
		return err
	}
	f.synced = slices.Clone(f.bytes)
	return nil
}
func (f *fragileFile) Close() error { return nil }

// crash returns a healthy disk as after a power loss: each unsynced directory change and each
// unsynced sector is kept or lost at random.
func (f *fragile) crash(random *rand.Rand) *fragile {
	after := &fragile{files: map[string]*fragileFile{}, left: 1 << 30}
	for _, name := range slices.Sorted(maps.Keys(mergedNames(f.durable, f.files))) {
		file := f.files[name]
		if f.durable[name] != file && random.IntN(2) == 0 {
			file = f.durable[name]
		}
		if file != nil {
			left := file.leave(random)
			after.files[name] = &fragileFile{after, left, left}
		}
	}
	// A rename is atomic, so the file does not lose both of its names.
	for to, file := range f.files {
		for from, old := range f.durable {
			if old == file && after.files[from] == nil && after.files[to] == nil {
				after.files[from] = &fragileFile{after, file.synced, slices.Clone(file.synced)}
			}
		}
	}
	after.durable = maps.Clone(after.files)
	return after
}

func mergedNames(a, b map[string]*fragileFile) map[string]*fragileFile {
	all := maps.Clone(b)
	if all == nil {
		all = map[string]*fragileFile{}
	}
	maps.Copy(all, a)
	return all
}

func (f *fragileFile) leave(random *rand.Rand) []byte {
	left := slices.Clone(f.bytes)
	for at := len(f.synced); at < len(left); at = (at/sector + 1) * sector {
		if random.IntN(3) == 0 {
			clear(left[at:min(len(left), (at/sector+1)*sector)])
		}
	}
	if random.IntN(3) == 0 {
		left = left[:len(f.synced)+random.IntN(len(left)-len(f.synced)+1)]
	}
	return left
}

// TestPowerLossAtEveryOperation fails the disk at each operation in turn, and then cuts the power.
// The recovered log must have every synced step, and no partial one.
func TestPowerLossAtEveryOperation(t *testing.T) {
	setLarge(t, 1)
	for seed := range int64(60) {
		for operation := 0; ; operation++ {
			disk := &fragile{files: map[string]*fragileFile{}, left: operation}
			random := rand.New(rand.NewPCG(uint64(seed), uint64(operation)))
			if !crashOnce(t, disk, seed, random) {
				break
			}
		}
	}
}

// crashOnce writes until the disk fails or the steps run out, and reports whether it failed.
func crashOnce(t *testing.T, disk *fragile, seed int64, random *rand.Rand) bool {
	var possible [][]byte // states since the last one that was synced
	texts := map[string]string{}
	durableBytes := func(l *Log) []byte {
		d := l.Durable()
		if text, kept := texts[d.State.Machine]; kept {
			d.State.Machine = text
		}
		return wire.AppendDurable(nil, &d)
	}
	log, err := Create(disk, node)
	next := steps(seed)
	for range 12 {
		if err != nil {
			break
		}
		possible = append(possible, durableBytes(log))
		for range 1 + random.IntN(3) {
			writes := next()
			if err = storeSome(log, writes, texts, random); err != nil {
				break
			}
			log.Append(writes)
		}
		if err != nil {
			break
		}
		if err = log.Sync(); err == nil {
			possible = nil
		}
		possible = append(possible, durableBytes(log))
	}
	if err == nil {
		return false
	}
	require.ErrorIs(t, err, errDisk)
	if log != nil {
		disk.left = 1 << 30 // it works again, but its contents are unknown
		log.Append(next())
		if log.err == nil { // only Store has failed
			require.NoError(t, log.Sync())
			possible = [][]byte{durableBytes(log)}
		} else {
			require.Equal(t, log.err, log.Sync())
		}
	}
	after := disk.crash(random)
	after.left = random.IntN(20)
	_, _ = OpenKept(after, node) // the next start may fail too
	after = after.crash(random)
	recovered, err := Open(after, node)
	if log == nil {
		require.True(t, err == nil || errors.Is(err, fs.ErrNotExist), "seed %d: %v", seed, err)
		return true // it may not have been created at all
	}
	require.NoError(t, err, "seed %d", seed)
	require.Contains(t, possible, durableBytes(recovered), "seed %d", seed)
	names := []string{headName(recovered.number), segmentName(recovered.number)}
	if recovered.state != nil {
		names = append(names, recovered.state.name())
	}
	for _, p := range recovered.earlier {
		names = append(names, segmentName(p.number))
	}
	require.ElementsMatch(t, names, slices.Sorted(maps.Keys(after.files)), "all others are removed")
	return true
}

// storeSome stores most of the snapshots in the writes ahead of time. It replaces some by a
// reference, and records their contents.
func storeSome(l *Log, writes []paxos.Write, texts map[string]string, random *rand.Rand) error {
	for i, w := range writes {
		c, ok := w.(paxos.Checkpointed)
		if !ok || random.IntN(4) == 0 {
			continue
		}
		if text := c.State.Machine; random.IntN(2) == 0 {
			c.State.Machine = l.Keep(func(w io.Writer) error { _, err := io.WriteString(w, text); return err })
			texts[c.State.Machine], writes[i] = text, c
			if random.IntN(2) == 0 {
				continue // as at bootstrap, the checkpoint follows at once
			}
		}
		if err := l.Store(c.Slot, c.State.Machine); err != nil {
			return err
		}
	}
	return nil
}

// A start may rely on a name that an earlier, failed start has not made durable.
func TestPowerLossAfterTwoFailedStarts(t *testing.T) {
	start := func(disk *fragile, operations int) error {
		disk.left = operations
		_, err := Open(disk, node)
		if errors.Is(err, fs.ErrNotExist) {
			_, err = Create(disk, node)
		}
		return err
	}
	random := rand.New(rand.NewPCG(1, 0))
	for first := 0; ; first++ {
		for second := 0; ; second++ {
			disk := &fragile{files: map[string]*fragileFile{}}
			if start(disk, first) == nil {
				return
			}
			if start(disk, second) == nil {
				break
			}
			for range 30 {
				require.NoError(t, start(disk.crash(random), 1<<30), "after %d and %d operations", first, second)
			}
		}
	}
}
