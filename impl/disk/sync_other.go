//go:build !linux

package disk

import "os"

// datasync makes the file's content durable. Only Linux has the cheaper fdatasync; see
// sync_linux.go.
func datasync(f *os.File) error { return f.Sync() }
