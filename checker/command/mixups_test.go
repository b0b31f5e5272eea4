package command

// This file has the mix-ups of a harness or a user that damage_test.go cannot generate, because
// each needs the knowledge of one format.

import "testing"

func TestMixUpInAHistoryDoesNotPass(t *testing.T) {
	t.Chdir(t.TempDir())
	const fault = ":nemesis\t:info\t:start\tnil"
	for want, text := range map[string]string{
		"an error that may mean success": timedWriter +
			`{"f": "read", "result": 777, "error": "<nil>", "call": 5, "return": 6}`,
		"mean success .*Success": timedWriter + `{"f": "read", "error": "Success", "call": 5, "return": 6}`,
		"both a result and an error": timedWriter +
			`{"f": "read", "result": 7, "error": "fine", "call": 5, "return": 6}`,
		"all calls and returns have the time zero": `{"f": "write", "value": 1, "call": 0, "return": 0}
			{"f": "write", "value": 2, "call": 0, "return": 0} {"f": "read", "result": 1, "call": 0, "return": 0}`,
		"a second operation on the same line": events(textEvent, rightValues) +
			fault + "1\t:invoke\t:read\tnil\n" + fault + "1\t:ok\t:read\t777\n",
	} {
		expect(t, 2, "history "+putFile(t, "history", text), want)
	}
}

func TestZeroBesideAnErrorIsNoResult(t *testing.T) {
	t.Chdir(t.TempDir())
	expect(t, 0, "history "+putFile(t, "h", timedWriter+`{"f": "read", "result": 0, "error": "EOF", "call": 5}`))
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
