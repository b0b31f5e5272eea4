//go:build !linux

package replicas

import "os/exec"

// Only Linux can keep a child process from changing its parent's files; see confine_linux.go. On
// other systems, a child starts without that protection.

func startConfined(cmd *exec.Cmd) error { return cmd.Start() }

func confinesWrites() bool { return false }
