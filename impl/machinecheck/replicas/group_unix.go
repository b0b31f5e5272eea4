//go:build unix

package replicas

import (
	"os/exec"
	"syscall"
)

// A child leads a process group, so that the servers which its TestMain starts end with it.

func leadGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
func killGroup(leader int)    { _ = syscall.Kill(-leader, syscall.SIGKILL) }

func hideDescriptors() {
	syscall.CloseOnExec(requestDescriptor)
	syscall.CloseOnExec(responseDescriptor)
}
