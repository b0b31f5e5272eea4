//go:build !linux

package disk

import "os"

func remove(path string) error { return os.Remove(path) }
