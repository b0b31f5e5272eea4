//go:build !linux

package disk

import "os"

func (d Dir) remove(name string) error { return os.Remove(d.path(name)) }
