package model

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/checker/tlc/tlamodule"
	"multipaxos/internal/testutil/testenv"
)

var (
	spec = testenv.Path("spec")
	word = regexp.MustCompile(`\w+`)
)

// notFunctions maps the operators that are not Go functions to their counterparts.
var notFunctions = map[string]string{
	"vars": "State", "Nobody": "Nobody", "NullBallot": "NullBallot", "NoopProposal": "NoopProposal",
	"Max": "max", "Min": "min", "Lowest": "the first of a sorted slice", "Highest": "the last of a sorted slice",
	"EveryAnswerKept": "only an override", "AlwaysResigns": "Config.EitherRestart",
	"Once": "a call", "Empty": "nil", "MayCrash": "a parameter", "Kept": "stategraph's worker.step",
	"Node": "Node", "SendAll": "Node.Send",
	"Step": "stategraph's worker.step", "ReplicaState": "Replica.MachineState", "Next": "Actions",
	"Spec": "stategraph.Search", "FreshRead": "stategraph's worker.freshRead",
	"FormattedAcceptor": "FormattedAcceptor", "BatchChoices": "Config.Batch", "OneCommand": "Config.Commands",
	"BallotStride": "BallotStride", "LongestAnswer": "CatchupBatch",
	"GapBatch": "gapBatch", "ProposalFor": "Table.Get",
	"SessionsUsed": "used", "Seated": "tally", "Decide": "HasQuorum", "VotesOf": "DisksOf", "Touched": "hasSameDisk",
	"Become": "stategraph's worker.step", "Restart": "Action.Crash", "Members": "Replica.Running",
	"Outside": "Config.initSent",
	"Voters":  "Acceptor.Running", "Leaders": "Leader.Running",
	"Ballot": "isBallot", "DiskID": "isDisk", "VoterChange": "isVoterChange",
	"NoDisk": "NoDisk", "Slot": "slot > 0", "Command": "isCommand", "Proposal": "isProposal", "Vote": "isVote",
	"Learners": "Config.Learners", "Windows": "Config.Windows", "Contacts": "Config.Nodes",
	"StalledSenders": "among the Contacts", "StageEmpty": "a constant", "StageLearner": "a constant",
	"StageVoter": "a constant", "StageRemoved": "a constant", "StageSuperseded": "a constant",
}

// addedDefinitions returns the definitions of Invariants.tla that neither a shipped invariant nor
// another module uses. They are a user's properties and their helpers, which need no copy in Go.
func addedDefinitions(t *testing.T, definitions map[string]string) map[string]bool {
	path := spec + "/Invariants.tla"
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	visible, inherited := map[string]string{}, map[string]string{}
	require.NoError(t, tlc.ReadDefinitions(path, visible))
	for _, module := range tlamodule.Extended(path, string(text)) {
		require.NoError(t, tlc.ReadDefinitions(module, inherited))
	}
	added := map[string]bool{}
	var needed []string
	for name := range definitions {
		added[name] = visible[name] != "" && inherited[name] == "" && !slices.Contains(InvariantNames(), name)
		if !added[name] {
			needed = append(needed, name)
		}
	}
	for i := 0; i < len(needed); i++ {
		for _, name := range word.FindAllString(definitions[needed[i]], -1) {
			if added[name] {
				added[name], needed = false, append(needed, name)
			}
		}
	}
	return added
}

func TestEveryOperatorHasGoFunction(t *testing.T) {
	definitions := map[string]string{}
	require.NoError(t, tlc.ReadDefinitions(spec+"/MultiPaxos.tla", definitions))
	require.NoError(t, tlc.ReadDefinitions(spec+"/Reduction.tla", definitions))
	require.Greater(t, len(definitions), 100)
	var code []byte
	files, err := filepath.Glob("[^.]*.go")
	require.NoError(t, err)
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil && !strings.HasSuffix(file, "_test.go") {
			code = append(code, text...)
		}
	}
	functions := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^func (?:\([^)]*\) )?(\w+)`).FindAllSubmatch(code, -1) {
		name := string(m[1])
		functions[strings.ToUpper(name[:1])+name[1:]] = true // new functions are not exported
	}
	added := addedDefinitions(t, definitions)
	for name := range definitions {
		require.True(t, functions[name] || notFunctions[name] != "" || added[name],
			"operator %s has no Go function", name)
	}
	for name := range notFunctions {
		require.Contains(t, definitions, name)
	}
	for _, a := range Actions {
		require.Contains(t, definitions["Next"], a.Name+"(n)")
	}
	require.Equal(t, len(Actions), strings.Count(definitions["Next"], "(n)"))
}
