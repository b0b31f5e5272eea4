//go:build unix

package replicas

import (
	"flag"
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

var features []string

func init() {
	flag.Func("feature", "for TestChildGetsTheArgumentsAsTyped", func(s string) error {
		features = append(features, s)
		return nil
	})
}

func TestChildGetsTheArgumentsAsTyped(t *testing.T) {
	if ownJob != nil {
		require.Equal(t, []string{"-test.v", "b"}, features)
		require.Equal(t, []string{"test.v"}, flag.Args())
		require.False(t, testing.Verbose())
	}
	defer func(saved []string) { firstArguments = saved }(firstArguments)
	firstArguments = strings.Fields("-test.run Other -test.v -feature -test.v --test.count=0 -feature=b test.v")
	require.NoError(t, open(t, true).CheckProcesses(steps))
}

func TestChildReadsTestdata(t *testing.T) {
	require.FileExists(t, "testdata/format-1.txt")
	s := open(t, false)
	s.cannotStart = nil // as without a TestMain
	require.Empty(t, gapsOf(t, s))
}

func TestChildThatFailsOnTestdataStartsWithoutIt(t *testing.T) {
	if ownJob != nil {
		require.NoError(t, os.Mkdir("testdata", 0o700))
	}
	s := open(t, false)
	s.cannotStart = nil // as without a TestMain
	require.Empty(t, gapsOf(t, s))
}

func TestTestdataIsCopiedOnlyWithinItsBudget(t *testing.T) {
	from, file := t.TempDir(), &fstest.MapFile{Data: []byte("data")}
	require.NoError(t, os.CopyFS(from, fstest.MapFS{"corpus/1": file, "corpus/2": file, "fixture": file, "surplus": file}))
	require.NoError(t, os.Symlink(from+"/fixture", from+"/link"))
	budget := copyBudget{entries: 5, bytes: 8}

	to := t.TempDir() + "/testdata"
	require.Equal(t, []string{from + "/corpus", from + "/surplus"}, budget.copyTree(from, to, false))
	for _, name := range []string{"/fixture", "/link"} {
		require.FileExists(t, to+name)
		require.NoError(t, os.WriteFile(to+name, nil, 0o600)) // The original must keep its data.
	}

	to = t.TempDir() + "/testdata"
	require.Empty(t, budget.copyTree(from, to, true))
	for _, name := range []string{"/corpus/2", "/fixture", "/link", "/surplus"} {
		data, err := os.ReadFile(to + name)
		require.NoError(t, err)
		require.Equal(t, file.Data, data, name)
	}
	require.Empty(t, budget.copyTree(from+"/missing", to, false))
}

func TestPreviousReleaseIsSaidToLackTheArguments(t *testing.T) {
	s := open(t, true)
	defer func(saved []string) { firstArguments = saved }(firstArguments)
	firstArguments = []string{"-unknown"}
	s.Checker.New = func() paxos.Machine { return new(mute) }
	self, err := os.Executable()
	require.NoError(t, err)
	require.NoError(t, s.StartPrevious(self))
	require.Regexp(t, `^.*setup lacks the arguments.*-unknown.*\n.*breaks a rule`, s.CheckUpgrade(0, false))
}

// A mute is a register that ignores its commands.
type mute struct{ register }

func (*mute) Apply(string) string { return "" }
