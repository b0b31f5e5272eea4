package command

// This file has the cases of a whole input that damage_test.go cannot generate.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/command/internal/history"
	"multipaxos/checker/command/internal/twoversions"
	"multipaxos/checker/linear"
	"multipaxos/checker/refine/journalmerge"
	"multipaxos/fuzz/servicetest"
	"multipaxos/impl/kv"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

func TestRunOfThisProjectInAStoreDoesNotPass(t *testing.T) {
	t.Chdir(t.TempDir())
	putBelow(t, "store/test/history.edn", events(ednEvent, rightValues))
	writeWrongResponse(t)
	require.NoError(t, os.Rename("in", "store/ours"))
	expect(t, 1, "verify store", "VIOLATION +store/ours")
	playInto(t, 1, addition+"\nexpect no chosen slot=2")
	require.NoError(t, os.Rename("in/history.ndjson", "store/ours/history.ndjson"))
	expect(t, 2, "verify store", "store/ours has more than a history")

	require.NoError(t, errors.Join(os.RemoveAll("in"), os.RemoveAll("store/ours")))
	playInto(t, 1, addition+"\ninject N3->N2 Stalled\nleave all\nexpect no chosen slot=2")
	require.NoError(t, os.Rename("in", "store/ours"))
	expect(t, 2, "verify store", "store/ours has more than a history")
}

func TestTraceAloneSaysThatResponsesAreNotChecked(t *testing.T) {
	t.Chdir(t.TempDir())
	writeWrongResponse(t)
	require.NoError(t, os.Rename("in/history.ndjson", "in/recorded-history.ndjson"))
	expect(t, 1, "verify in", "VIOLATION")
	require.NoError(t, os.Remove("in/recorded-history.ndjson"))
	for _, path := range []string{"in", "in/trace.ndjson"} {
		expect(t, 0, "verify "+path, "responses are not checked")
	}

	putFile(t, "in/history.edn", events(ednEvent, wrongValues))
	expect(t, 2, "verify in", "in/history.edn has operations that are not checked")
}

func TestWhyJournalsHaveNoHistoryDecidesTheVerdict(t *testing.T) {
	timeout := func() (time.Duration, bool) { return time.Minute, false }
	t.Chdir(t.TempDir())
	playInto(t, 0, addition)
	for why, want := range map[error]struct{ passesAlone, passesWithClients bool }{
		fmt.Errorf("%w %q", linear.ErrUnknownMachine, "mine"): {true, true},
		journalmerge.ErrNoCalls:                               {true, true},
		journalmerge.ErrUpgraded:                              {false, true},
		history.ErrMixed:                                      {false, true},
		errors.New("slot 3: invalid batch"):                   {false, false},
	} {
		for dir, passes := range map[string]bool{".": want.passesAlone, "in": want.passesWithClients} {
			var err error
			stdout := capture(t, &os.Stdout, func() {
				err = history.VerifyResponses(timeout, dir, func() (*linear.History, error) { return nil, why })
			})
			assert.Equal(t, passes, err == nil, "%v in %s: %v", why, dir, err)
			assert.Contains(t, fmt.Sprint(stdout, err), "not checked")
		}
	}
}

// runStore runs a cluster that records in dir, and calls during while its nodes still run.
func runStore(t *testing.T, dir string, during func()) {
	synctest.Test(t, func(t *testing.T) {
		cluster := servicetest.StartCluster(t, 3, func(o *member.Options) {
			o.Machine, o.MachineName, o.Journal = func() paxos.Machine { return kv.New() }, "kv", dir
		})
		_, err := cluster.Member(1).Invoke(t.Context(), kv.Put("x", "1"))
		require.NoError(t, err)
		synctest.Sleep(time.Second) // of virtual time, in which all nodes execute the command
		during()
	})
}

func TestRunDoesNotPassWhileANodeRecords(t *testing.T) {
	t.Chdir(t.TempDir())
	runStore(t, "run", func() {
		result, err := journalmerge.Dir("run", new(strings.Builder), journalmerge.Options{})
		require.NoError(t, err)
		assert.Contains(t, result.Partial, "a node is still running")
		mixed, err := twoversions.Dir("run")
		require.NoError(t, err)
		assert.Contains(t, mixed.Part, "a node is still running")
	})
	expect(t, 0, "verify run", "explains every response")
}

func TestCopiesAndTornEndsOfJournalsAreReported(t *testing.T) {
	t.Chdir(t.TempDir())
	runStore(t, "run", func() {})
	path := filepath.Join("run", namesIn(t, "run")[0])
	whole := textOf(t, path)
	putBelow(t, "run/backup/N1.journal", whole[:len(whole)/2])
	putFile(t, path, whole+"\x01\x02\x03")
	expect(t, 0, "verify run", "ignored the last 3 bytes", "backup/N1.journal: ignored as a copy of run/N1-")

	putFile(t, "run/backup/N1.journal", whole+"\x04")
	expect(t, 2, "verify run", "remove the damaged copy")
}

// The old output of a block is not read, so it must not swallow a damaged block.
func TestDamagedBlockOfAScenarioIsNoOldOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	const first, second = "# Two blocks.\n\n" + addition + "\n----\n", "\nexpect N1 no Replica\n----\n"
	for _, damage := range []string{"lines in UTF-16", "lines in UTF-8", "lines in JSON"} {
		putFile(t, "mine.txt", lineDamage[damage](first, second, ""))
		expect(t, 2, "verify mine.txt", "damaged block|another encoding")
	}

	putFile(t, "mine.txt", "# Dashes.\n\ncluster 3\nbootstrap\ninvoke N1 c1#1 \"get ----\"\nsettle\n----\n")
	putFile(t, "mine.txt", expect(t, 0, "play mine.txt", `invokes c1#1 "get ----"`))
	expect(t, 0, "verify mine.txt")
}
