package filekind

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tracepage"
	"multipaxos/impl/journal"
	"multipaxos/internal/testutil/saveas"
	"multipaxos/internal/testutil/testenv"
)

const traceLine = `{"format":"multipaxos-trace","version":1,"nodes":["N1"]}` + "\n"

func TestKindIsDetectedFromContent(t *testing.T) {
	for want, texts := range map[Kind][]string{
		Trace:        {traceLine, " \n" + traceLine},
		ChangedTrace: {"\ufeff" + traceLine, strings.ReplaceAll(traceLine, "\n", "\r\n")},
		History: {`{"format":"multipaxos-history","version":1,"machine":"bank"}`,
			`{"format":"multipaxos-history","version":2,"machine":"kv"}`,
			"\ufeff{\"version\": 1, \"format\": \"multipaxos-history\"}\r\n"},
		Schedule: {"schedule 1\nmachine kv\n", "\ufeff# mine\r\n\r\n  schedule 1\r\n", "choices 2\nmachine kv\n"},
		Scenario: {"# Mine.\n\ncluster 3\n----\n", "\ufeff# Mine.\r\n# Two lines.\r\n\r\ncluster 3"},
		SavedRun: {"a title\n\n-- meta.json --\n{", "a title\r\n\r\n-- meta.json --\r\n{",
			"a title\n-- meta.json -- \n{", "{}\n-- meta.json --\n"},
		OtherHistory: {
			"{:value \"\x00\", :process 0}", // A string may hold a zero byte.
			`{:type :invoke, :f :read, :process 0}`, "; it failed\n[{:process 4, :type :invoke}",
			"0\t:invoke\t:read\tnil\n", "INFO  jepsen.util - 0\t:invoke\t:read\tnil",
			"2023-01-30 20:00:01,000{GMT}\tINFO\t[main] jepsen.core: go\n2023-01-30 20:00:01,100{GMT}\tINFO\t[w 0] jepsen.util: 0\t:invoke\t:read\tnil",
			`[{"type":"invoke","f":"read","process":0}]`, `[{"ClientId":1,"Input":{}}]`,
		},
		Journal: {"multipaxos journal 1\n\x00\x01"}, Page: {"<!doctype html>\n<title>", "<!DOCTYPE html>"},
		Verdict: {`{"format":"` + tracepage.VerdictFormat + `"}`},
		Empty:   {"", " \n\n", "\ufeff"}, OddLineEnds: {"a title\r-- meta.json --\r{"},
		Binary: {"\x1f\x8b\x08\x00", "PK\x03\x04\x14\x00", "{\x00\"\x00"}, JepsenTest: {"JEPSEN\x00\x01"},
		Unknown: {"hello\n", "# A page\n", "# A page\n\ncluster computing\n", `{"name": "x"}`,
			"[nodes.N1]\n", "\x00\x01\x02"},
	} {
		for _, text := range texts {
			assert.Equal(t, want, Content([]byte(text)), "%q", text)
		}
	}
}

func TestKindIsDetectedInEverySavedForm(t *testing.T) {
	for want, text := range map[Kind]string{
		ChangedTrace: traceLine,
		History:      `{"format":"multipaxos-history","version":1}` + "\n",
		OtherHistory: "0\t:invoke\t:read\tnil\n",
		Schedule:     "# mine\nschedule 1\n",
		Scenario:     "# Mine.\n\ncluster 3\n",
		SavedRun:     "a title\n-- meta.json --\n{\n",
	} {
		for name, saved := range saveas.Variants(text) {
			assert.Equal(t, want, Content([]byte(saved)), name)
		}
	}
}

// TestKindIsDetectedFromPath identifies files of this repository, and each kind of directory.
func TestKindIsDetectedFromPath(t *testing.T) {
	root := testenv.Root()
	for path, want := range map[string]Kind{
		"histories":                                                  SavedRuns,
		"histories/S1.txtar":                                         SavedRun,
		"histories/pages/S1.html":                                    Page,
		"checker/tlc/replay/testdata/flaws":                          UnknownFolder,
		"checker/linear/histories/testdata/violation/etcd":           HistoryFolder,
		"checker/linear/histories/testdata/violation":                Histories,
		"checker/linear/histories/testdata/violation/stale-read.edn": OtherHistory,
		"checker/linear/histories/testdata/violation/own.ndjson":     History,
		"impl/paxos/testdata/S1.txt":                                 Scenario,
		"go.mod":                                                     Unknown,
	} {
		found, err := Identify(filepath.Join(root, filepath.FromSlash(path)))
		require.NoError(t, err)
		assert.Equal(t, want, found.Kind, path)
	}
	behaviors, err := filepath.Glob(testenv.Path("checker/tlc/replay/testdata/flaws/[^.]*"))
	require.NoError(t, err)
	require.NotEmpty(t, behaviors)
	found, err := Identify(behaviors[0])
	require.NoError(t, err)
	assert.Equal(t, Behaviour, found.Kind)

	dir := t.TempDir()
	log := filepath.Join(dir, "long.log")
	for _, message := range []string{"x\n", "10%\r"} { // A progress bar redraws its line.
		text := strings.Repeat(message, 1<<16) + "\nops: 0 :invoke :read nil"
		require.NoError(t, os.WriteFile(log, []byte(text), 0o644))
		found, err = Identify(log)
		require.NoError(t, err)
		assert.Equal(t, OtherHistory, found.Kind, "%q", message)
	}

	dir = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "trace.ndjson"), []byte(traceLine), 0o644))
	found, err = Identify(dir)
	require.NoError(t, err)
	assert.Equal(t, Run, found.Kind)
	r, err := journal.Create(filepath.Join(dir, "n1"), journal.Header{Node: 1}, 0)
	require.NoError(t, err)
	require.NoError(t, r.Close())
	found, err = Identify(dir)
	require.NoError(t, err)
	assert.Equal(t, Journals, found.Kind, "journals take precedence over the trace merged from them")
	journals, err := filepath.Glob(filepath.Join(dir, "n1", "*"))
	require.NoError(t, err)
	found, err = Identify(journals[0])
	require.NoError(t, err)
	assert.Equal(t, Journal, found.Kind)

	_, err = Identify(filepath.Join(dir, "none"))
	assert.ErrorIs(t, err, os.ErrNotExist)
}
