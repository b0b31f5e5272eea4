package play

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
	"multipaxos/internal/stall"
)

// TestExamples plays the examples of all verbs, in the order in which help lists them.
func TestExamples(t *testing.T) {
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

// TestProblems checks the errors of lines with syntax errors, and of failed expectations.
func TestProblems(t *testing.T) {
	for _, c := range []struct {
		misread        bool
		commands, want string
	}{
		{true, "deliverr all", "line 3: deliverr all: want one of cluster, found, invoke, "},
		{true, "found", `line 3: found: want a cluster first, such as "cluster 3", found none`},
		{true, "cluster 64", `want a number of members from 1 to 63, found "64"`},
		{true, "cluster 3\ncluster 3", "line 4: cluster 3: want one cluster, found another"},
		{true, "cluster 3 size=2", `want one of [checkpoint window alpha founders], found "size=2"`},
		{true, "cluster 3 checkpoint=x", "want a number, found checkpoint=x"},
		{true, "cluster 3\nstart N4", `want one of [N1 N2 N3], found "N4"`},
		{true, "cluster 3\nstart N1 sed", `want seed or nothing after N1, found "sed"`},
		{true, "cluster 3\ncrash", "want words as in crash N3, found 0 after crash"},
		{true, "cluster 3\ncrash N1 N2", "want words as in crash N3, found 2 after crash"},
		{true, "cluster 3\nquietly found\ninvoke N1 c0#1 \"get x\"", `such as c1#1, found "c0#1"`},
		{true, "cluster 3\nquietly found\ninvoke N1 c1#1 get x",
			`want a command in quotes, such as "add x 5", found get x`},
		{true, "cluster 3\nquietly found\ninject N1 Prepare", `want a way such as N1->N2, found "N1"`},
		{true, "cluster 3\nquietly found\ninject N1->N2 Prepared", "want one of Accept, Accepted, Active, "},
		{true, "cluster 3\nquietly found\ninject N1->N2 Prepare bal=7",
			"want a ballot such as bal=(2,N1), found bal=7"},
		{true, "cluster 3\nquietly found\ninject N1->N2 Propose slot=2 c1",
			`want a proposal such as c1#1@N2 "add x 5", found c1`},
		{true, "x times settle", `want a number of times from 1 on, found "x"`},
		{false, "cluster 3\ncrash N1", "want N1 up, found it down"},
		{false, "cluster 3\nstart N1\nstart N1", "want N1 down, found it up"},
		{false, "cluster 3\ndeliver all", "want such a message, found nothing in flight"},
		{false, "cluster 3\nquietly found\ncrash N2\ncrash N3\ncampaign N1",
			"want 2 members that are up and do not lead, found []"},
		{false, "cluster 1\nquietly found\nfire N1 Scout", "want such an alarm, found "},
		{false, "cluster 1\nquietly found\nstatus N1 Scout", "want such a role, found Acceptor, Replica, Leader"},
		{false, "cluster 1\nquietly found\nexpect N1 Leader active=true", "want it, found Leader active=false "},
		{false, "cluster 1\nquietly found\nexpect N1 no Leader", "want none, found N1 Leader active=false "},
		{false, "cluster 1\nquietly found\nexpect answer c1#1", "want this answer, found []"},
		{false, "cluster 3\nstart N2", "want every message delivered, dropped or left, found in flight:\n  N2->"},
		{false, "cluster 1\n9999 times 9999 times settle", "no end after 5000 steps"},
	} {
		_, problems := Play("# Wrong.\n\n" + c.commands + "\n----\n")
		require.NotEmpty(t, problems, c.commands)
		first := problems[0]
		assert.Contains(t, first.Error(), c.want, c.commands)
		assert.Equal(t, c.misread, first.Misread(), c.commands)
	}
}

// TestMisreadEndsThePlay checks that Play returns the effects before a syntax error, and plays
// nothing after it.
func TestMisreadEndsThePlay(t *testing.T) {
	played, problems := Play("# Wrong.\n\ncluster 1\nstart N1 seed\ncrush N1\nstart N1\n----\n")
	require.Len(t, problems, 1)
	require.True(t, strings.HasPrefix(played,
		"# Wrong.\n\ncluster 1\nstart N1 seed\ncrush N1\n----\nN1 starts\n  write "), played)
	for scenario, want := range map[string]string{
		"cluster 1\n----\n":            `line 1: want prose that says what the scenario is about, such as "# A leader crashes.", found "cluster 1"`,
		"# A.\n\ncluster 1\n":          "line 3: want ---- after the commands, found the end",
		"# A.\n\ncluster 1\n\nfound\n": "line 4: want ---- after the commands, found an empty line",
	} {
		_, problems := Play(scenario)
		require.Len(t, problems, 1)
		require.EqualError(t, problems[0], want)
		require.True(t, problems[0].Misread())
	}
}

// TestAStepThatDoesNotReturn checks that such a step ends its node, and that the error has the
// position in the code.
func TestAStepThatDoesNotReturn(t *testing.T) {
	var over atomic.Bool
	defer over.Store(true)
	w, m := World{watch: stall.Watch{Patience: 10 * time.Millisecond}}, &Member{Address: 2}
	err := w.Step(m, func(*paxos.Out) {
		for !over.Load() {
		}
	})
	require.ErrorContains(t, err, "N2: Termination: a step has not returned after ")
	require.ErrorContains(t, err, "in play.TestAStepThatDoesNotReturn")
}

// TestAnyScenario plays random lines with words from the examples. None may crash the program, and
// a valid scenario gives the same effects again.
func TestAnyScenario(t *testing.T) {
	var words []string
	for _, v := range Verbs() {
		words = append(words, strings.Fields(v.Example)...)
	}
	words = append(words, "N0", "N9", "N1->N9", "no", "seed", "answer", "Welcome", "Join", "disk=11", "0", `"x`, "=",
		"->", "c0#0", "noop", "admit")
	misread, whole := 0, 0
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		scenario := "# Any.\n\ncluster 3\nfound\n"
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
	scenario := "# Many commands.\n\ncluster 3\nquietly found\n"
	for seq := 1; seq <= 500; seq++ {
		scenario += "quietly invoke N2 c1#" + strconv.Itoa(seq) + " \"add x 5\"\nquietly settle\n"
	}
	_, problems := Play(scenario + "expect answer c1#500 slot=501 \"x=2500\"\n----\n")
	assert.Empty(t, problems)
}
