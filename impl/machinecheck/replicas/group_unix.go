//go:build unix

package replicas

import (
	"os/exec"
	"syscall"
)

// A child process repeats its test's setup, which may start further processes, such as servers. So
// the child leads a process group, and they all end with it.

func leadGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
func killGroup(leader int)    { _ = syscall.Kill(-leader, syscall.SIGKILL) }

// hideDescriptors keeps those processes from inheriting the child's pipes to its parent.
func hideDescriptors() {
	syscall.CloseOnExec(requestDescriptor)
	syscall.CloseOnExec(responseDescriptor)
}
