//go:build unix && !linux

package subprocess

import "syscall"

// endWithParent does nothing: if this process is killed, the child only sees its input end.
func endWithParent(*syscall.SysProcAttr) {}
