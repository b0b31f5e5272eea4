//go:build unix

package subprocess

import (
	"os/exec"
	"syscall"

	"multipaxos/internal/system/childproc"
)

// isolate makes the child the leader of a new process group. If this process is killed, Linux ends
// the child too. On other systems, the child only sees its input end.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = new(syscall.SysProcAttr)
	childproc.EndWithParent(cmd)
	cmd.SysProcAttr.Setpgid = true
}

// kill kills the process group of the child.
func kill(cmd *exec.Cmd) {
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	_ = cmd.Process.Kill() // The child may have moved to another group.
}
