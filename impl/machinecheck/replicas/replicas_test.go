//go:build unix

package replicas

import (
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/machinecheck"
	"multipaxos/impl/paxos"
	"multipaxos/internal/testutil/await"
)

// The children of some tests have trouble in their setup. Package servicetest has no TestMain, and
// tests what the comparisons find.
func TestMain(m *testing.M) {
	if ownJob != nil {
		switch ownJob.Test {
		case "TestFailedSetupIsNamed":
			log.Fatal("the port is in use")
		case "TestChildThatHangsInItsCrashIsKilled":
			fmt.Fprintln(os.Stderr, "fatal error: send on synctest channel from outside bubble")
			time.Sleep(time.Hour)
		case "TestStuckChildEndsWithItsParent":
			time.Sleep(time.Hour)
		}
	}
	m.Run()
}

// A register holds the last command, and returns the one before.
type register struct{ value string }

func (r *register) Apply(input string) (output string) {
	output, r.value = r.value, input
	return output
}

func (r *register) Snapshot() string { return r.value }

func (r *register) Restore(snapshot string) error {
	if r.value = snapshot; snapshot == "!" {
		return errors.New("refused")
	}
	return nil
}

var steps = []machinecheck.Step{{Input: "\xff"}, {Kind: machinecheck.Read, Input: "?"}, {Kind: machinecheck.Upgrade}}

func open(t *testing.T, strict bool) *Set { return openWith(t, Config{Strict: strict}) }

func openWith(t *testing.T, c Config) *Set {
	c.Checker = machinecheck.Checker{New: func() paxos.Machine { return new(register) }}
	c.Draw = func(uint64) ([]machinecheck.Step, error) { return steps, nil }
	s := Open(t, c)
	t.Cleanup(func() { s.Close() })
	return s
}

func gapsOf(t *testing.T, s *Set) string {
	_, err := s.CheckClocks(steps)
	require.NoError(t, err)
	require.NoError(t, s.CheckProcesses(steps))
	return strings.Join(s.Close(), "\n")
}

// The file has a job and a greeting, and then requests with their responses.
func TestFormat1(t *testing.T) {
	c, err := open(t, true).start(launch{env: []string{"TZ=UTC"}})
	require.NoError(t, err)
	defer c.close()
	text, err := os.ReadFile("testdata/format-1.txt")
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")

	require.Contains(t, c.cmd.Env, "SERVICETEST_CHILD="+lines[0])
	got, _ := json.Marshal(c.greeting)
	require.JSONEq(t, lines[1], string(got))
	for pair := range slices.Chunk(lines[2:], 2) {
		_, err := fmt.Fprintln(c.requests, pair[0])
		require.NoError(t, err)
		var response json.RawMessage
		require.NoError(t, c.decoder.Decode(&response))
		require.JSONEq(t, pair[1], string(response))
	}
}

func TestSetupRunsAgainOnlyIfStrict(t *testing.T) {
	t.Run("default", func(t *testing.T) {
		require.Contains(t, gapsOf(t, open(t, false)), "other processes: a child process would run TestMain again")
	})
	t.Run("repeated anyway", func(t *testing.T) {
		require.Empty(t, gapsOf(t, openWith(t, Config{RepeatsTestMain: true})))
	})
	t.Run("strict", func(t *testing.T) { require.Empty(t, gapsOf(t, open(t, true))) })
}

func TestFailedSetupIsNamed(t *testing.T) {
	s := open(t, true)
	require.Regexp(t, "^no verdict: .*port is in use", s.CheckProcesses(steps))
	checked, err := s.CheckClocks(steps)
	require.NoError(t, err)
	require.False(t, checked)
	require.Regexp(t, "not checked: fake clocks: .*port is in use", s.Close())
}

func TestOtherZoneHasDaylightSavingTime(t *testing.T) {
	zone, err := time.LoadLocation(strings.TrimPrefix(otherZone(), "TZ="))
	require.NoError(t, err)
	january := time.Date(2050, time.January, 15, 0, 0, 0, 0, zone)
	require.NotEqual(t, january.IsDST(), january.AddDate(0, 6, 0).IsDST())
}

func TestChildThatHangsInItsCrashIsKilled(t *testing.T) {
	c := new(child)
	defer c.close()
	require.NoError(t, open(t, true).spawn(c, launch{FakeClock: true}))
	await.Receive(t, "the child's end", c.exited)
}

func TestLostChildIsNoPass(t *testing.T) {
	s := open(t, true)
	require.NoError(t, s.CheckProcesses(steps))
	s.other.kill()
	<-s.other.exited
	require.Regexp(t, "^no verdict: .*has ended", s.CheckProcesses(steps))
}

func TestLostChildIsLoggedUnlessStrict(t *testing.T) {
	s := openWith(t, Config{RepeatsTestMain: true})
	require.NoError(t, s.CheckProcesses(steps))
	s.other.kill()
	<-s.other.exited
	require.NoError(t, s.CheckProcesses(steps))
	require.Regexp(t, "not checked: other processes: .*has ended", s.Close())
}

// A loudRegister has other outputs than a register.
type loudRegister struct{ register }

func (r *loudRegister) Apply(input string) string { return r.register.Apply(input) + "!" }

// The first two children that have used gob get another machine, as may happen by chance if the
// setup draws one. That must not be reported as a dependence on gob.
func TestChanceDoesNotProveACause(t *testing.T) {
	create := func() paxos.Machine { return new(register) }
	tickets := func(tempDir string, parent int) string { return fmt.Sprint(tempDir, "/replicas-tickets", parent) }
	if ownJob == nil {
		dir := tickets(os.TempDir(), os.Getpid())
		require.NoError(t, os.Mkdir(dir, 0o700))
		defer os.RemoveAll(dir)
	} else if dir := tickets(filepath.Dir(os.TempDir()), os.Getppid()); ownJob.OtherPast {
		if os.Mkdir(dir+"/1", 0o700) == nil || os.Mkdir(dir+"/2", 0o700) == nil {
			create = func() paxos.Machine { return new(loudRegister) }
		}
	}
	s := Open(t, Config{Checker: machinecheck.Checker{New: create}, Strict: true})
	defer s.Close()
	require.ErrorContains(t, s.CheckProcesses(steps), "perhaps because the test's setup differs")
}

func TestChildHasItsOwnDirectoriesUnlessStrict(t *testing.T) {
	if ownJob != nil {
		require.NoError(t, os.WriteFile("relative", nil, 0o600))
		require.NoError(t, os.WriteFile(os.TempDir()+"/temporary", nil, 0o600))
	}
	c, err := openWith(t, Config{RepeatsTestMain: true}).start(launch{})
	require.NoError(t, err)
	require.FileExists(t, c.dir+"/relative")
	require.FileExists(t, c.dir+"/temporary")
	c.close()
	require.NoDirExists(t, c.dir)
}

func TestStuckChildEndsWithItsParent(t *testing.T) {
	c := new(child)
	defer c.close()
	require.NoError(t, open(t, true).spawn(c, launch{}))
	require.ErrorIs(t, c.awaitGreeting(time.Millisecond), errNotReached)
	require.NoError(t, c.requests.Close()) // as when this process dies
	await.Receive(t, "the child's end", c.exited)
}

// Each child starts a server, which holds a lock for as long as it lives.
func TestCloseEndsChildrenAndTheirServers(t *testing.T) {
	program, err := os.Executable()
	require.NoError(t, err)
	lock, err := os.Open(program)
	require.NoError(t, err)
	defer lock.Close()
	if ownJob != nil {
		require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_SH))
		server := exec.Command("sleep", "600")
		server.Stdin = lock
		require.NoError(t, server.Start())
	}
	isFree := func() bool { return syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) == nil }

	s := open(t, true)
	require.NoError(t, s.CheckProcesses(steps))
	require.False(t, isFree())
	require.Empty(t, gapsOf(t, s))
	await.Until(t, "the end of all servers", isFree)
}
