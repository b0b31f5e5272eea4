package childproc

import (
	"os/exec"
	"syscall"
)

// EndWithParent makes Linux kill a child process when this process exits. Linux watches the thread
// that started the child, so the caller must use [runtime.LockOSThread].
func EndWithParent(child *exec.Cmd) {
	child.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
