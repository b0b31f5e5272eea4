//go:build !linux

package childproc

import "os/exec"

// EndWithParent does nothing on this system: the child outlives a killed parent.
func EndWithParent(*exec.Cmd) {}
