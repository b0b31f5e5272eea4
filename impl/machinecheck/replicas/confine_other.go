//go:build !linux

package replicas

import "os/exec"

func startConfined(cmd *exec.Cmd) error { return cmd.Start() }

func confinesWrites() bool { return false }
