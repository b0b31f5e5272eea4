package disk

import (
	"os"
	"syscall"
)

// This file removes a large file without stalling the log.
//
// While a file system frees a large file, the fsyncs of other files may wait. On ext4 with discard,
// removing a snapshot of 1 GB holds up the log for longer than the default leader timeout. Such a
// file therefore loses its name at once, and is then truncated in steps, in the background.
//
// Invariant: only a file that nobody else can read is shortened. It has no name, and no other open
// descriptor in any process. After a crash, the file system frees the rest.

const (
	// freeStep is the number of bytes that one step frees.
	freeStep = 8 << 20
	// A file of up to freeAtOnce bytes is removed at once, so that an ordinary file of the log does
	// not cost an fsync for each step.
	freeAtOnce = 4 * freeStep
	// A file is freed in steps only if the free space is spareFactor times its size. That leaves
	// room for the log and for the next snapshot, which may be larger.
	spareFactor = 2
)

// remove is os.Remove, but a large file's space may become free only after it has returned.
func (d Dir) remove(name string) error {
	path := d.path(name)
	info, err := os.Lstat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() <= freeAtOnce {
		return os.Remove(path)
	}
	// On a nearly full disk, free the space at once: a write to the log that finds no room stops
	// the node.
	if free, err := d.FreeSpace(); err != nil || free/spareFactor < uint64(info.Size()) {
		return os.Remove(path)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return os.Remove(path)
	}

	err = os.Remove(path)
	go func() {
		defer f.Close() // frees whatever is left
		shrink(f)
	}()
	return err
}

// shrink frees a file's blocks down to the last step, unless somebody else can read them.
func shrink(f *os.File) {
	var stat syscall.Stat_t
	if syscall.Fstat(int(f.Fd()), &stat) != nil || stat.Nlink > 0 || !isSoleDescriptor(f) {
		return
	}
	for size := stat.Size - freeStep; size > 0; size -= freeStep {
		// Without the sync, the file system could put many steps into one commit.
		if f.Truncate(size) != nil || f.Sync() != nil {
			return
		}
	}
}

// isSoleDescriptor asks for a write lease, which Linux grants only if nobody else has the file open.
func isSoleDescriptor(f *os.File) bool {
	setLease := func(kind uintptr) bool {
		_, _, errno := syscall.Syscall(syscall.SYS_FCNTL, f.Fd(), syscall.F_SETLEASE, kind)
		return errno == 0
	}
	return setLease(syscall.F_WRLCK) && setLease(syscall.F_UNLCK)
}
