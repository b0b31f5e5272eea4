package stategraph

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"multipaxos/checker/model"

	"github.com/stretchr/testify/require"
)

func TestReadConfigIsStrict(t *testing.T) {
	good, err := os.ReadFile("testdata/alone.cfg")
	require.NoError(t, err)
	for _, test := range []struct{ old, new, want string }{
		{"INIT Init", "INIT Other", `:2: unsupported initial predicate "Other"`},
		{"NEXT Next", "NEXT Nowhere", `:3: unsupported next-state action "Nowhere"`},
		{"NEXT Next", "NEXT Next\nNEXT Next", `:4: duplicate NEXT`},
		{"INIT Init", "", `INIT is missing`},
		{"    Window = 0\n", "", `Window is missing`},
		{"    Window = 0\n", "    Window = 0\n    Window = 0\n", `duplicate constant Window`},
		{"Window = 0", "Window = x", `constant Window: strconv.Atoi`},
		{"Window = 0", "Width = 1", `constant Width: not a constant of the specification`},
		{"Window = 0", "Window 0", `"Window 0" is neither "name = value" nor "name <- definition"`},
		{"Nodes = {1}", "Nodes = {1, 3}", `nodes [1 3] must be numbered from 1 without gaps`},
		{"Nodes = {1}", "Nodes = {1", `constant Nodes: "{1" is not of the form {...}`},
		{"Follow = TRUE", "Follow = yes", `constant Follow: unsupported Boolean "yes"`},
		{"<- B10", "<- B99", `constant MaxBallot: found no definition of B99`},
		{"<- B10", "<-", `"MaxBallot <-" is neither`},
		{"INIT Init", "SPECIFICATION Spec", `:2: unsupported setting "SPECIFICATION Spec"`},
		{"TypeOK", "TypeFine", `unsupported property "TypeFine"`},
		{"ACTION_CONSTRAINT Bounded", "CONSTRAINT Bounded",
			`unsupported setting "CONSTRAINT Bounded"`},
		{"ACTION_CONSTRAINT Bounded", "ACTION_CONSTRAINT Other", `unsupported constraint "Other"`},
	} {
		require.Equal(t, 1, strings.Count(string(good), test.old), test.old)
		file := filepath.Join(t.TempDir(), "bad.cfg")
		require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(good), test.old, test.new, 1)), 0o644))
		_, err := ReadConfig(spec+"/MC.tla", file)
		require.ErrorContains(t, err, test.want)
		require.ErrorContains(t, err, "bad.cfg")
	}
	_, err = ReadConfig(spec+"/MC.tla", "nowhere.cfg")
	require.ErrorContains(t, err, "nowhere.cfg: cannot read: no such file")
}

// TLC allows several assignments on a line, and one assignment on several lines.
func TestReadConfigIgnoresLineBreaks(t *testing.T) {
	want, err := ReadConfig(spec+"/MC.tla", "testdata/alone.cfg")
	require.NoError(t, err)
	text, err := os.ReadFile("testdata/alone.cfg")
	require.NoError(t, err)
	for _, layout := range []*strings.Replacer{
		strings.NewReplacer("\n    ", " "),
		strings.NewReplacer(" = ", " =\n", " <- ", "\n<- ", "{", "{\n"),
	} {
		file := filepath.Join(t.TempDir(), "layout.cfg")
		require.NoError(t, os.WriteFile(file, []byte(layout.Replace(string(text))), 0o644))
		got, err := ReadConfig(spec+"/MC.tla", file)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestReadConfigFindsActions(t *testing.T) {
	c, err := ReadConfig(spec+"/MC.tla", spec+"/models/MCReborn.cfg")
	require.NoError(t, err)
	require.Equal(t, []string{"ReceivePropose", "ReceivePrepare", "ReceivePromise", "ReceiveAccept", "ReceiveAccepted",
		"ReceivePreempted", "CrashRestart"}, c.Next)
	require.Equal(t, []model.Command{{ClientID: 1, Seq: 1}, {ClientID: 2, Seq: 1}}, c.Commands)
	require.Equal(t, []int{2, 0, 0}, c.MaxBallot)
	require.True(t, c.Symmetry && c.IsBounded && c.Reduced)
	c, err = ReadConfig(spec+"/MC.tla", "testdata/alone.cfg")
	require.NoError(t, err)
	require.Len(t, c.Next, len(model.Actions))
}

const initialState = `/\ msgs = { [ type |-> "Propose", from |-> 1, to |-> 1, slot |-> 1,
    proposal |-> [clientID |-> c1, seq |-> 1, caller |-> 1, disk |-> 0] ] }
/\ leader = << [ ballotNum |-> [n |-> 1, leader |-> 1],
     proposals |-> (2 :> [clientID |-> 0, seq |-> 0, caller |-> 0, disk |-> 0]),
     active |-> FALSE ] >>
/\ scout = <<None>>
/\ commanders = <<<<>>>>
/\ replica = << [ nextSlot |-> 1, slot |-> 1, leader |-> 1, decisions |-> << >>, proposals |-> <<>>,
     sessions |-> (c1 :> [seq |-> 1, slot |-> 1]), machine |-> <<>>,
     voters |-> <<<<[disk |-> 1, from |-> 0]>>>>, first |-> 1, checkpoint |-> 1,
     reading |-> 0, told |-> <<>> ] >>
/\ disk = << [ disk |-> 1, log |-> None, scouted |-> [n |-> 0, leader |-> 0], slot |-> 1,
     state |-> [sessions |-> <<>>, machine |-> <<>>,
     voters |-> <<<<[disk |-> 1, from |-> 0]>>>>] ] >>
/\ bootstrap = <<None>>
/\ seed = <<None>>
/\ shelved = <<<<>>>>
/\ crashes = 0
/\ requester = <<{}>>
/\ answers = {}
/\ acceptor = << [ballotNum |-> [n |-> 0, leader |-> 0], accepted |-> <<>>, first |-> 1, decided |-> 0] >>`

func TestParseStateIsStrict(t *testing.T) {
	firstSession := model.Table[model.Session]{}.Put(1, model.Session{Seq: 1, Slot: 1})
	c, err := ReadConfig(spec+"/MC.tla", "testdata/alone.cfg")
	require.NoError(t, err)
	s, err := parseState(c, initialState)
	require.NoError(t, err)
	require.Equal(t, model.CommandProposal(1, model.Command{ClientID: 1, Seq: 1}), s.Cells[0].Inbox[0].Proposal)
	require.Equal(t, model.Table[model.Proposal]{}.Put(2, model.NoopProposal), s.Cells[0].Node.Leader.Proposals)
	require.Equal(t, firstSession, s.Cells[0].Node.Replica.Sessions)
	require.Equal(t, model.Voters{}.Put(1, []model.Voter{{Disk: 1}}), s.Cells[0].Node.Replica.Voters)
	for _, test := range []struct{ old, new, want string }{
		{"/\\ crashes = 0\n", "", "state has 12 variables"},
		{"/\\ crashes = 0\n", "/\\ crashes = 0\n/\\ crashes = 0\n", "crashes"},
		{"crashes = 0", "crashes = <<>>", "<<>> is not a number"},
		{"active |-> FALSE", "active |-> 1", "1 is not a Boolean"},
		{"active |-> FALSE", "activ |-> FALSE", "field active is missing"},
		{"active |-> FALSE ]", "active |-> FALSE", "unexpected"},
		{`"Propose"`, `"Purpose"`, "unknown message type"},
		{"clientID |-> c1, ", "", "is not a record with the fields [caller clientID seq disk]"},
		{"scout = <<None>>", "scout = <<Nobody>>", "Nobody is not a record"},
		{"(c1 :> ", "(c9 :> ", "unknown client c9"},
		{"requester = <<{}>>", "requester = <<>>", "requester does not have one value per node"},
	} {
		require.Contains(t, initialState, test.old)
		_, err := parseState(c, strings.Replace(initialState, test.old, test.new, 1))
		require.ErrorContains(t, err, test.want, test.new)
	}
	c.Clients = []string{"1"} // clients may be numbers: TLC then writes their sessions as a sequence
	s, err = parseState(c, strings.NewReplacer("(c1 :> [seq |-> 1, slot |-> 1])", "<<[seq |-> 1, slot |-> 1]>>", "c1",
		"1").Replace(initialState))
	require.NoError(t, err)
	require.Equal(t, firstSession, s.Cells[0].Node.Replica.Sessions)
	for cut := range len(initialState) {
		_, err := parseState(c, initialState[:cut])
		require.Error(t, err)
	}
}

func TestReadDotIsStrict(t *testing.T) {
	c, err := ReadConfig(spec+"/MC.tla", "testdata/alone.cfg")
	require.NoError(t, err)
	state := `1 [label="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(initialState) +
		`",style = filled]` + "\n"
	text, _, _ := strings.Cut(strings.TrimPrefix(state, `1 [label="`), `",style`)
	newer := `1 [label="` + text + `",tooltip="` + text + `",style = filled]` + "\n" // as TLC writes since August 2023
	for _, test := range []struct{ text, want string }{
		{"strict digraph DiskGraph {\n" + state + "}", ""},
		{"strict digraph DiskGraph {\nnode [shape=box,style=rounded]\n" + newer +
			"1 -> 1 [label=\"Invoke(1)\",color=\"black\"];\n}", ""},
		{"strict digraph DiskGraph {\n" + state, ":3: EOF"},
		{"strict digraph DiskGraph {\n" + state[:100], ":2: truncated line"},
		{"", ":1: EOF"},
		{"hello\n}", `:1: expected a state or an edge, found "hello"`},
		{"1 -> 2 [label=\"Fly\"];\n}", ":1: TLC's graph has action Fly, which the model does not enable"},
		{"1 -> x\n}", ":1: expected a state or an edge"},
	} {
		file := filepath.Join(t.TempDir(), "graph.dot")
		require.NoError(t, os.WriteFile(file, []byte(test.text), 0o644))
		_, err := readDot(file, newWorker(c, newInterner()))
		if test.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, test.want)
		}
	}
}
