//go:build !unix

package replicas

import "os/exec"

// These are the stubs of group_unix.go. Other systems cannot pass pipes to a child process as file
// descriptors, so no child starts there.

func leadGroup(*exec.Cmd) {}
func killGroup(int)       {}
func hideDescriptors()    {}
