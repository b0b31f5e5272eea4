//go:build !unix

package replicas

import "os/exec"

// These systems pass no descriptors to a child, so none starts.

func leadGroup(*exec.Cmd) {}
func killGroup(int)       {}
func hideDescriptors()    {}
