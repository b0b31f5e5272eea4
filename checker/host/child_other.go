//go:build !linux

package host

import "os/exec"

// EndWithUs does nothing on this system: the child outlives a killed parent.
func EndWithUs(*exec.Cmd) {}
