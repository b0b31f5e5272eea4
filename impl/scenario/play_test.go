package scenario

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/internal/system/stall"
)

// TestVerbExamplesFormAScenario plays the examples of all verbs, in the order in which help lists
// them.
func TestVerbExamplesFormAScenario(t *testing.T) {
	scenario := "# The examples.\n\n"
	for _, v := range Verbs() {
		scenario += v.Example + "\n----\n\n"
	}
	played, problems := Play(scenario)
	require.Empty(t, problems, played)
	again, problems := Play(played)
	require.Empty(t, problems)
	require.Equal(t, played, again)
}

// TestErrorMessages checks the errors of lines with syntax errors, and of failed expectations.
func TestErrorMessages(t *testing.T) {
	for _, c := range []struct {
		misread        bool
		commands, want string
	}{
		{true, "deliverr all", "line 3: deliverr all: unknown command \"deliverr\": must be one of cluster, machine, "},
		{true, "bootstrap", `line 3: bootstrap: no cluster is defined: start with "cluster 3"`},
		{true, "cluster 3 release=1000", `invalid release "1000"`},
		{true, "cluster 64", `invalid cluster size "64": must be 1 to 63`},
		{true, "cluster 3\ncluster 3", "line 4: cluster 3: the cluster is already defined"},
		{true, "cluster 3 size=2", `unknown key in "size=2": must be one of [checkpoint window alpha founders sessions catchup release]`},
		{true, "cluster 3 checkpoint=x", "checkpoint=x is not a number"},
		{true, "cluster 3\nstart N4", `unknown node "N4": must be one of [N1 N2 N3]`},
		{true, "cluster 3\nstart N1 sed", `unexpected "sed" after N1`},
		{true, "cluster 3\ncrash", "wrong number of arguments (0) for crash; for example: crash N3"},
		{true, "cluster 3\ncrash N1 N2", "wrong number of arguments (2) for crash; for example: crash N3"},
		{true, "cluster 3\nquietly bootstrap\ninvoke N1 c0#1 \"get x\"", `invalid request "c0#1"`},
		{true, "cluster 3\nquietly bootstrap\ninvoke N1 c1#1 get x",
			`invalid command get x: put it in quotes, such as "add x 5"`},
		{true, "cluster 3\nquietly bootstrap\ninject N1 Prepare", `invalid link "N1"`},
		{true, "cluster 3\nquietly bootstrap\ninject N1->N2 Prepared", "must be one of Accept, Accepted, Active, "},
		{true, "cluster 3\nquietly bootstrap\ninject N1->N2 Prepare bal=7",
			"bal=7 is not a ballot such as (2,N1)"},
		{true, "cluster 3\nquietly bootstrap\ninject N1->N2 Propose slot=2 c1",
			`invalid proposal c1: write it like c1#1@N2 "add x 5"`},
		{true, "cluster 3\n----\nbootstrap", "line 5: bootstrap: missing empty line"},
		{true, "cluster 3\n----\nok\n# Next.\n  2 times settle", "line 7: 2 times settle: missing empty line"},
		{true, "cluster 3\n----\nbegin", "line 6: ----: missing empty line"},
		{true, "cluster 3\n----\nexpct no Accept\n", "line 5: expct no Accept: missing empty line"},
		{true, "x times settle", `invalid count "x": must be a positive integer`},
		{true, "cluster 3\ncut N1 N1", "a link needs two different nodes"},
		{true, "cluster 3\nquietly bootstrap\ncampaign N2 soon", `only "now" may follow`},
		{true, "cluster 3\nstart N2\ndrop Join nth=x", "invalid nth=x: must be a positive integer"},
		{false, "cluster 3\nstart N2\ndrop Join nth=2", "no message matches"},
		{false, "cluster 3\ncut N1 N2\ncut N2 N1", "the link is already cut"},
		{false, "cluster 3\nheal N1 N2", "the link is not cut"},
		{false, "cluster 3\nstart N2\ncampaign N2 now", "N2 cannot lead: it has no vote"},
		{true, "cluster 3\nstart N2\n99 times duplicate all", "exceeds the limit of 5000 steps"},
		{false, "cluster 3\ncrash N1", "N1 is down"},
		{false, "cluster 3\nstart N1\nstart N1", "N1 is already running"},
		{false, "cluster 3\ndeliver all", "no message matches; none is in flight"},
		{false, "cluster 3\nquietly bootstrap\ncrash N2\ncrash N3\ncampaign N1",
			"a campaign needs 2 running followers, but there are only []"},
		{false, "cluster 1\nquietly bootstrap\nfire N1 Scout", "no timer matches; pending are "},
		{false, "cluster 1\nquietly bootstrap\nstatus N1 Scout",
			"no such role; the node has Acceptor, Replica, Leader"},
		{false, "cluster 1\nquietly bootstrap\nexpect N1 Leader active=true", "the node has Leader active=false "},
		{false, "cluster 1\nquietly bootstrap\nexpect N1 no Leader", "unexpected role: N1 Leader active=false "},
		{false, "cluster 1\nquietly bootstrap\nexpect answer c1#1", "no such response; the responses are []"},
		{false, "cluster 3\nstart N2", "still in flight; deliver, drop or leave them:\n  N2->"},
		{true, "cluster 1\n9999 times 9999 times settle", "exceeds the limit of 5000 steps"},
		{true, "cluster 3\nstart N2\n2000 times duplicate Join nth=1\nduplicate all\nduplicate all\nduplicate all",
			"line 8: duplicate all: the line exceeds the limit of 5000 steps"},
	} {
		_, problems := Play("# Wrong.\n\n" + c.commands + "\n----\n")
		require.NotEmpty(t, problems, c.commands)
		first := problems[0]
		assert.Contains(t, first.Error(), c.want, c.commands)
		assert.Equal(t, c.misread, first.Misread(), c.commands)
	}
}

// Only a line with little work blames the protocol for reaching the limit.
func TestMessagesThatNeverSettleAreAFailure(t *testing.T) {
	w := worldAfter(t, "settle")
	w.steps = maxSteps
	assert.False(t, Problem{Err: w.countStep()}.Misread())
}

// A cut link loses messages in both directions until it is healed, and nth selects one message.
func TestCutLinkAndNth(t *testing.T) {
	played, problems := Play(`# Links.

cluster 3
quietly bootstrap
cut N2 N1
quietly invoke N2 c1#1 "add x 1"
quietly 2 times duplicate Propose nth=1
deliver Propose nth=3
heal N1 N2
drop Propose nth=1
quietly settle
expect answer c1#1 slot=2 "x=1"
----
`)
	require.Empty(t, problems)
	require.Contains(t, played, `----
N2->N1 Propose slot=2 c1#1@N2 "add x 1" is lost: the link is cut
N2->N1 Propose slot=2 c1#1@N2 "add x 1" dropped
`)
}

// Play returns the effects before a syntax error, and runs nothing after it.
func TestSyntaxErrorStopsScenario(t *testing.T) {
	played, problems := Play("# Wrong.\n\ncluster 1\nstart N1 seed\ncrush N1\nstart N1\n----\n")
	require.Len(t, problems, 1)
	require.True(t, strings.HasPrefix(played,
		"# Wrong.\n\ncluster 1\nstart N1 seed\ncrush N1\n----\nN1 starts\n  write "), played)
	for scenario, want := range map[string]string{
		"cluster 1\n----\n": `line 1: a scenario must start with a comment, such as "# A leader crashes.", ` +
			`not with "cluster 1"`,
		"# A.\n\ncluster 1\n":              "line 3: missing ---- after the last commands",
		"# A.\n\ncluster 1\n\nbootstrap\n": "line 4: missing ---- between the commands and the empty line",
	} {
		_, problems := Play(scenario)
		require.Len(t, problems, 1)
		require.EqualError(t, problems[0], want)
		require.True(t, problems[0].Misread())
	}
}

// A step that does not return stops its node, and the error names the position in the code.
func TestHungStepIsReported(t *testing.T) {
	var over atomic.Bool
	defer over.Store(true)
	w, m := World{watch: stall.Watch{Patience: 10 * time.Millisecond}}, &Member{Address: 2}
	err := w.Step(m, func(*paxos.Out) {
		for !over.Load() {
		}
	})
	require.ErrorContains(t, err, "N2: Termination: a step has not returned after ")
	require.ErrorContains(t, err, "in scenario.TestHungStepIsReported")
}

// TestRandomScenarios runs random lines with words from the examples. None may panic, and a valid
// scenario gives the same output again.
func TestRandomScenarios(t *testing.T) {
	var words []string
	for _, v := range Verbs() {
		words = append(words, strings.Fields(v.Example)...)
	}
	words = append(words, "N0", "N9", "N1->N9", "no", "seed", "answer", "Welcome", "Join", "disk=11", "0", `"x`, "=",
		"->", "c0#0", "noop", "admit")
	misread, whole := 0, 0
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		scenario := "# Any.\n\ncluster 3\nbootstrap\n"
		for range 8 {
			line := strings.Fields(Verbs()[random.IntN(len(Verbs()))].Example)
			if random.IntN(4) == 0 {
				line[random.IntN(len(line))] = words[random.IntN(len(words))]
			}
			scenario += strings.Join(line, " ") + "\n"
		}
		played, problems := Play(scenario + "----\n")
		if len(problems) > 0 && problems[len(problems)-1].Misread() {
			misread++
			continue
		}
		whole++
		again, same := Play(played)
		require.Equal(t, played, again)
		require.Len(t, same, len(problems))
	}
	require.Greater(t, misread, 20)
	require.Greater(t, whole, 20)
}

func TestStepLimitIsPerLine(t *testing.T) {
	scenario := "# Many commands.\n\ncluster 3\nquietly bootstrap\n"
	for seq := 1; seq <= 500; seq++ {
		scenario += "quietly invoke N2 c1#" + strconv.Itoa(seq) + " \"add x 5\"\nquietly settle\n"
	}
	_, problems := Play(scenario + "expect answer c1#500 slot=501 \"x=2500\"\n----\n")
	assert.Empty(t, problems)
}
