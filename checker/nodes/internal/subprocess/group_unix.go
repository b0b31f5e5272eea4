//go:build unix

package subprocess

import (
	"os/exec"
	"syscall"
)

// isolate makes the child the leader of a new process group.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	endWithParent(cmd.SysProcAttr)
}

// kill kills the process group of the child.
func kill(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	_ = cmd.Process.Kill() // The child may have moved to another group.
}
