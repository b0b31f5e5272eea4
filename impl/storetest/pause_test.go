//go:build unix

package storetest

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

// Only macOS and the BSDs use this pauser, so no other test runs it on Linux.
func TestIntervalPauserStopsChildRepeatedly(t *testing.T) {
	p := &child{pauser: intervalPauser{}}
	attributes := &os.ProcAttr{}
	p.pauser.configure(attributes)
	var err error
	p.process, err = os.StartProcess(testenv.NeedProgram(t, "sleep"), []string{"sleep", "1000"}, attributes)
	require.NoError(t, err)
	defer p.close()

	for range 3 {
		paused, err := p.awaitPause(time.Minute)
		require.NoError(t, err)
		require.True(t, paused)
		require.False(t, p.exited)
		require.NoError(t, p.resume())
	}
	p.kill()
	require.True(t, p.exited)
}

// A bsdStatus is a syscall.WaitStatus of macOS, after SIGSTOP unless a field is set.
type bsdStatus struct{ exited, signaled bool }

func (s bsdStatus) Exited() bool   { return s.exited }
func (s bsdStatus) Signaled() bool { return s.signaled }

func TestPauseIsRecognizedOnMacOS(t *testing.T) {
	require.True(t, isPaused(bsdStatus{}))
	require.False(t, isPaused(bsdStatus{exited: true}))
	require.False(t, isPaused(bsdStatus{signaled: true}))
}
