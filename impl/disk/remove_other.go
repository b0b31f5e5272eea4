//go:build !linux

package disk

import "os"

// remove removes a file at once. Only on Linux is a large file freed in steps; see remove_linux.go.
func (d Dir) remove(name string) error { return os.Remove(d.path(name)) }
