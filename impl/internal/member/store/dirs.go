package store

import "io"

// Dirs are the numbered directories of a member's stores, which are the application's databases.
// Package storedirs implements Dirs on a real disk. Numbers start at 1. The methods may be called
// concurrently, for different directories.
type Dirs interface {
	// Lock keeps other processes out until the lock is closed, or this process has ended. It
	// precedes all calls but List and Path.
	Lock() (io.Closer, error)
	// List returns the numbers of all directories, in any order.
	List() ([]uint64, error)
	// Path returns the argument of Options.Store for a directory.
	Path(number uint64) string
	// Make makes an empty directory. A crash may undo that, until Sync.
	Make(number uint64) error
	// Sync makes the name of a directory durable, and the names within it.
	Sync(number uint64) error
	// Missing reports whether a directory is known not to exist.
	Missing(number uint64) bool
	// Remove removes a directory with its contents. A crash may undo that, in whole or in part.
	Remove(number uint64) error
}
