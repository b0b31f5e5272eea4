package host

import (
	"os/exec"
	"syscall"
)

// EndWithUs makes Linux kill a child process when this process exits. Linux watches the thread that
// started the child, so the caller must use [runtime.LockOSThread].
func EndWithUs(child *exec.Cmd) { child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
