package replay

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/explore"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/checker/tlc/tlavalue"
	"multipaxos/internal/testutil/saveas"
)

func TestScheduleRoundTrip(t *testing.T) {
	text, err := os.ReadFile(flawFile("S3"))
	require.NoError(t, err)
	h, b, err := ReadSchedule("S3", bytes.NewReader(text))
	require.NoError(t, err)
	var again bytes.Buffer
	require.NoError(t, WriteSchedule(&again, h, b))
	require.Equal(t, formatName.ReplaceAllString(string(text), Format), again.String())
}

// These schedules predate disk replacement. In one a cluster is bootstrapped and a disk is lost,
// and in the other a node joins.
func TestReplaysFirstScheduleFormat(t *testing.T) {
	for id, voters := range map[string][2]string{"S4": {"3 :> 3)", "3 :> 6)"}, "L8": {"<<1, 2, 3>>", "<<1, 2, 6>>"}} {
		path := "testdata/earlier/" + id + ".ndjson"
		var output bytes.Buffer
		require.Equal(t, Fine, File(t.Context(), &output, path), output.String())
		require.Contains(t, output.String(), "as expected")

		text, err := os.ReadFile(path)
		require.NoError(t, err)
		h, b, err := ReadSchedule(path, strings.NewReader(strings.Replace(string(text), voters[0], voters[1], 1)))
		require.NoError(t, err)
		result := replaySchedule(h, b)
		require.Equal(t, BadInput, result.Outcome, "N3 votes with another disk")
		require.Contains(t, result.Text, "the schedule was written by an earlier release")
	}
}

func TestScheduleIsReadInEverySavedForm(t *testing.T) {
	text, err := os.ReadFile(flawFile("L9"))
	require.NoError(t, err)
	_, want, err := ReadSchedule("f", strings.NewReader(string(text)))
	require.NoError(t, err)
	for name, saved := range saveas.Variants(string(text)) {
		_, got, err := ReadSchedule("f", strings.NewReader(saved))
		require.NoError(t, err, name)
		require.Equal(t, want, got, name)
	}
}

func TestMalformedScheduleErrorNamesLine(t *testing.T) {
	good, err := os.ReadFile(flawFile("L9"))
	require.NoError(t, err)
	lines := strings.SplitAfter(string(good), "\n")
	replace := func(old, new string) string { return strings.Replace(string(good), old, new, 1) }
	for name, c := range map[string]struct{ text, want string }{
		"empty":     {"", "f:1: file is empty"},
		"binary":    {"\x00\x01\n", "f:1: invalid character"},
		"no header": {lines[1], `f:1: json: unknown field "step"`},
		"version": {replace("replay ", "replay 9"),
			`f:1: unsupported format "multipaxos replay 9`},
		"property": {replace(`"WaitingIsProposed"`, `"Nothing"`),
			`f:1: unknown property "Nothing"`},
		"model": {replace(`"nodes":[1,2`, `"nodes":[1,4`),
			"f:1: model: nodes [1 4"},
		"commands": {replace(`"max_seq":1`, `"max_seq":1000000000`),
			"f:1: model: 2 clients with 1000000000 commands each exceed the limit of 100"},
		"unknown field": {replace(`"step":1`, `"stride":1`), `f:3: json: unknown field "stride"`},
		"duplicate":     {replace(`"step":1`, `"step":1,"step":1`), `f:3: duplicate field "step"`},
		"deep":          {replace(`"becomes":{`, `"becomes":{"x":"1","x":"2",`), `f:2: duplicate field "x"`},
		"action": {replace(`"action":"Invoke"`, `"action":"Sing"`),
			`f:3: unknown action "Sing"`},
		"order":    {lines[0] + lines[1] + lines[3], "f:3: step number is 2, want 1"},
		"too few":  {lines[0] + lines[1] + lines[2], "f:4: file ends after 1 of 2 steps"},
		"too many": {string(good) + lines[3], "f:5: unexpected data after the last of 2 steps"},
		"cut":      {strings.TrimSuffix(string(good), "\n"), "f:4: last line is truncated"},
		"endless":  {strings.Repeat("x", maxLine+1), "f:1: line is longer than"},
		"two on a line": {strings.Replace(string(good), "}\n", "} {}\n", 1),
			"f:1: unexpected data after the JSON value"},
		"variable": {replace(`"acceptor[1]"`, `"acceptor[9]"`),
			`f:2: becomes: invalid key "acceptor[9]"`},
		"value":         {replace("<<>>", "<<"), "f:2: TLA+ value: unexpected"},
		"not canonical": {replace("<<>>", "<< >>"), "f:2: value is not in canonical form"},
		"gone": {lines[0] + lines[1] + strings.Replace(lines[2], `"becomes"`, `"gone":["{}"],"becomes"`, 1) +
			lines[3], "f:3: gone: the previous state does not contain {}"},
		"sent twice": {lines[0] + strings.Replace(lines[1], `"sent":[`, sentOf(t, lines[1]), 1) + lines[2] +
			lines[3], "f:2: sent: duplicate element"},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, err := ReadSchedule("f", strings.NewReader(c.text))
			require.ErrorContains(t, err, c.want)
			path := filepath.Join(t.TempDir(), "f")
			require.NoError(t, os.WriteFile(path, []byte(c.text), 0o600))
			require.Equal(t, BadInput, File(t.Context(), &bytes.Buffer{}, path))
		})
	}
	require.Equal(t, BadInput, File(t.Context(), &bytes.Buffer{}, filepath.Join(t.TempDir(), "none")))
}

// sentOf returns the start of a line's "sent" list, up to the end of its first message.
func sentOf(t *testing.T, line string) string {
	match := regexp.MustCompile(`"sent":\["(\\.|[^"\\])*"`).FindString(line)
	require.NotEmpty(t, match)
	return match + ","
}

func TestEditedScheduleIsMismatch(t *testing.T) {
	good, err := os.ReadFile(flawFile("L9"))
	require.NoError(t, err)
	lines := strings.SplitAfter(formatName.ReplaceAllString(string(good), Format), "\n")
	for name, c := range map[string]struct{ line, old, new, want string }{
		"field":  {lines[2], `nextSlot |-> 2`, `nextSlot |-> 7`, "step 1: Invoke: code and spec differ"},
		"client": {lines[2], `"node":1`, `"node":1,"client":2`, "step 1: Invoke: code and spec differ"},
		"node":   {lines[2], `"node":1`, `"node":2`, "step 1: Invoke: code and spec differ"},
	} {
		t.Run(name, func(t *testing.T) {
			require.Contains(t, c.line, c.old)
			edited := strings.Replace(c.line, c.old, c.new, 1)
			h, b, err := ReadSchedule("f", strings.NewReader(lines[0]+lines[1]+edited+lines[3]))
			require.NoError(t, err)
			result := replaySchedule(h, b)
			require.Equal(t, Violation, result.Outcome)
			require.Equal(t, "Invoke", result.Cause)
			require.Contains(t, result.Text, c.want)
			require.Contains(t, result.Text, "Go     (*Node).Invoke (impl/paxos/node.go:")
		})
	}
}

func TestEventString(t *testing.T) {
	e := Event{Action: "ReceivePropose", Node: 1, Message: `[to |-> 1, from |-> 2, slot |-> 3, type |-> "Propose", ` +
		`proposal |-> [seq |-> 1, disk |-> 0, caller |-> 2, clientID |-> c7]]`}
	require.Equal(t, "ReceivePropose             N1 <- Propose 2→1 slot 3 c7.1@2", e.String())
	e.Message = "<<"
	require.Equal(t, "ReceivePropose             N1 <- <<", e.String())
}

func TestAbstractionsMatchSpecComment(t *testing.T) {
	text, err := tlamodule.Text(specDir + "/MultiPaxos.tla")
	require.NoError(t, err)
	_, head, _ := strings.Cut(text, "(* A handler maps")
	head, _, _ = strings.Cut(head, "\nEXTENDS")
	words := strings.Join(strings.Fields(strings.NewReplacer("(*", " ", "*)", " ").Replace(head)), " ")
	for _, a := range abstractions {
		require.Contains(t, words, a.Spec)
		require.NotEmpty(t, a.Here)
	}
	require.Equal(t, strings.Count(head, "\n(* - "), len(abstractions)-1, "one abstraction precedes the list")
}

func TestEveryActionHasGoMethods(t *testing.T) {
	p, err := prepare(specDir, Everything)
	require.NoError(t, err)
	defer p.remove()
	require.ElementsMatch(t, explore.Actions, p.actions)
	for _, action := range p.actions {
		require.Regexp(t, `^[(*\w).]+ \(impl/paxos/\w+\.go:\d+\)$`, methodsOf(action)[0])
	}
}

func TestParseStateErrors(t *testing.T) {
	for name, c := range map[string]struct {
		vars []tlavalue.Variable
		want string
	}{
		"unknown": {[]tlavalue.Variable{{Name: "magic", Value: "1"}},
			"variable magic: not a variable of MultiPaxos.tla"},
		"missing": {[]tlavalue.Variable{{Name: "crashes", Value: "1"}},
			"state lacks the variables msgs, answers, acceptor"},
		"nodes": {[]tlavalue.Variable{{Name: "scout", Value: "<<None>>"}},
			"variable scout: <<None>> is not a sequence with a value for each of 2 nodes"},
		"value": {[]tlavalue.Variable{{Name: "msgs", Value: "{"}}, "variable msgs: TLA+ value"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := parseState(c.vars, 2)
			require.ErrorContains(t, err, c.want)
		})
	}
}
