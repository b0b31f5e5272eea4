package command

// This file has the mix-ups of a harness or a user that damage_test.go cannot generate, because
// each needs the knowledge of one format.

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMixUpInAHistoryDoesNotPass(t *testing.T) {
	t.Chdir(t.TempDir())
	const fault = ":nemesis\t:info\t:start\tnil"
	for want, text := range map[string]string{
		"an error that may mean success": timedWriter +
			`{"f": "read", "result": 777, "error": "<nil>", "call": 5, "return": 6}`,
		"all calls and returns have the time zero": `{"f": "write", "value": 1, "call": 0, "return": 0}
			{"f": "write", "value": 2, "call": 0, "return": 0} {"f": "read", "result": 1, "call": 0, "return": 0}`,
		"a second operation on the same line": events(textEvent, rightValues) +
			fault + "1\t:invoke\t:read\tnil\n" + fault + "1\t:ok\t:read\t777\n",
	} {
		expect(t, 2, "history "+putFile(t, "history", text), want)
	}
}

func TestInitialStateMayBeAddedAtTimeZero(t *testing.T) {
	t.Chdir(t.TempDir())
	const now = `"call": 1767225600000000000, "return": 1767225600000000001}`
	for _, text := range []string{
		`{"f": "add", "value": 5, "call": 0, "return": 0} {"f": "read", "result": 5, ` + now,
		`{"f": "enqueue", "value": 5, "call": 0, "return": 0} {"f": "dequeue", "result": 5, ` + now,
		`{"f": "txn", "value": [["w", "x", 5]], "call": 0, "return": 0} {"f": "txn", "value": [["r", "x", 5]], ` + now,
	} {
		expect(t, 0, "history "+putFile(t, "history", text))
	}
}

func TestJoinedSavedRunsDoNotPass(t *testing.T) {
	failing := projectFile(t, "histories/S1.txtar")
	passing := projectFile(t, "histories/L1.txtar")
	t.Chdir(t.TempDir())
	expect(t, 2, "history "+putFile(t, "both.txtar", passing+failing), "second history")
}

func TestHistoryOfTheClientsIsNotOverlookedBelowJournals(t *testing.T) {
	t.Chdir(t.TempDir())
	runStore(t, "run/nodes", func() {})
	expect(t, 0, "verify run/nodes")
	putFile(t, "run/nodes.zip", compressed("journals"))
	first := "run/nodes/" + namesIn(t, "run/nodes")[0]
	putFile(t, strings.TrimSuffix(first, ".journal")+".zip", compressed("a copy"))
	expect(t, 0, "verify run")

	putBelow(t, "run/clients/history.ndjson", textOf(t, "run/recorded-history.ndjson"))
	expect(t, 2, "verify run", "run/clients/history.ndjson is a history")
	require.NoError(t, os.Rename("run/clients/history.ndjson", "run/history.ndjson"))
	expect(t, 0, "verify run")
}
