package main

import (
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/internal/testutil/await"
	"multipaxos/internal/testutil/freeport"
)

// TestMain lets the test binary act as the service.
func TestMain(m *testing.M) {
	if os.Getenv("TICKETS_MAIN") != "" {
		main()
		return
	}
	m.Run()
}

func TestStopKeepsTheStateOfADamagedDirectory(t *testing.T) {
	ports, err := freeport.Take(2)
	require.NoError(t, err)
	self, err := os.Executable()
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	service := func(arg string) *exec.Cmd {
		cmd := exec.CommandContext(await.Context(t), self, "-name=ash", "-peer=127.0.0.1:"+ports[0], arg)
		cmd.Env, cmd.Stderr = append(os.Environ(), "TICKETS_MAIN=1"), t.Output()
		return cmd
	}
	require.NoError(t, service("-init").Run())
	node := service("-http=127.0.0.1:" + ports[1])
	require.NoError(t, node.Start())
	await.Until(t, "a ticket", func() bool {
		response, err := http.Post("http://127.0.0.1:"+ports[1]+"/ticket", "", nil)
		return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
	})

	logs, _ := filepath.Glob("data/ash/log-*")
	for _, log := range logs {
		_ = os.Remove(log) // A checkpoint may have removed it.
	}
	require.NoError(t, node.Process.Signal(syscall.SIGTERM))
	exit := node.Wait()
	if found, err := disk.Inspect(disk.Dir("data/ash")); err == nil && len(found.Damage) == 0 {
		t.Skip("a checkpoint has replaced the log")
	}
	require.Error(t, exit)
	rescues, _ := filepath.Glob("data/ash/rescue-*.backup")
	require.Len(t, rescues, 1)
}
