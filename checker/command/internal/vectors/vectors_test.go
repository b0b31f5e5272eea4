package vectors

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/model"
	"multipaxos/impl/paxos"
	"multipaxos/impl/scenario"
	"multipaxos/impl/trace"
	"multipaxos/internal/testutil/testenv"
)

type vector struct {
	*step
	line string
}

type byStage [len(stageNames)][]vector

// generateSized leaves out the simulated runs at the short size.
func generateSized() (*byStage, error) {
	groups := [][]source{scenarios(), simulations()}
	if !testenv.AtLeast(testenv.CI) {
		groups = groups[:1]
	}
	var set byStage
	_, err := generate(groups, func(s *step, line string) { set[s.stage()] = append(set[s.stage()], vector{s, line}) })
	return &set, err
}

var generateOnce = sync.OnceValues(generateSized)

func generated(t *testing.T) *byStage {
	set, err := generateOnce()
	require.NoError(t, err)
	return set
}

type object = map[string]any

func decode(t *testing.T, line string) (v object) {
	require.NoError(t, json.Unmarshal([]byte(line), &v))
	return v
}

func TestVectorsAreDeterministic(t *testing.T) {
	again, err := generateSized()
	require.NoError(t, err)
	for s, vectors := range generated(t) {
		assert.True(t, slices.EqualFunc(vectors, again[s], func(a, b vector) bool { return a.line == b.line }))
	}
}

func TestNamesAreUniqueAndNumbersFit31Bits(t *testing.T) {
	names := map[string]bool{}
	for _, v := range slices.Concat(generated(t)[:]...) {
		require.False(t, names[v.name], "two vectors are named %s", v.name)
		names[v.name] = true
		digits := 0
		for _, c := range []byte(v.line) {
			if digits++; c < '0' || c > '9' {
				digits = 0
			} else if digits > 9 {
				t.Fatalf("%s has a number that may not fit 31 bits", v.name)
			}
		}
	}
}

// The generator plays on after a line that fails, so only this test notices a scenario that has
// lost its point.
func TestOwnScenariosPass(t *testing.T) {
	texts := map[string]string{"long-gap": longGap()}
	paths, err := fs.Glob(ownScenarios, "scenarios/*/*.txt")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		text, err := ownScenarios.ReadFile(path)
		require.NoError(t, err)
		texts[path] = string(text)
	}
	for name, text := range texts {
		_, problems := scenario.Play(text)
		assert.Empty(t, problems, name)
	}
}

func TestFailedExpectationEndsNoScenario(t *testing.T) {
	var f follower
	require.NoError(t, playScenario(&f, "cluster 3\nbootstrap\ndeliver Promise\ncampaign N2 now"))
	assert.Equal(t, "ReplicaCampaign", f.taken[len(f.taken)-1].operator)
}

// muted hides the messages of each step from a follower.
type muted struct{ *follower }

func (m muted) Event(e *trace.Event, alarms []paxos.Alarm) {
	e.Sent, e.Left = nil, 0
	m.follower.Event(e, alarms)
}

func TestCodeThatLeavesSpecificationIsRefused(t *testing.T) {
	var world scenario.World
	f := &follower{newMachine: world.NewMachine, branchEvery: 1}
	world.Observe(muted{f})
	require.NoError(t, world.Command("cluster 3"))
	require.NoError(t, world.Command("start N2"))
	assert.ErrorContains(t, f.err, "is no step of the Go specification")
}

func TestClassicBugsFailFirstInTheirScenario(t *testing.T) {
	bugs := []struct {
		scenario string
		stage    stage
		cause    string
		handle   func(c *model.Config, x *model.Node, m model.Message)
	}{
		{"vote-is-promise", acceptor, "Accept", func(c *model.Config, x *model.Node, m model.Message) {
			promised := x.Acceptor.BallotNum
			c.NodeReceive(x, &m)
			x.Acceptor.BallotNum = promised
		}},
		{"late-vote", leader, "Accepted", func(c *model.Config, x *model.Node, m model.Message) {
			m.BallotNum = x.Leader.BallotNum
			c.NodeReceive(x, &m)
		}},
		{"lower-vote-last", leader, "Promise", func(c *model.Config, x *model.Node, m model.Message) {
			for _, vote := range m.AcceptedProposals {
				x.Scout.AcceptedProposals = x.Scout.AcceptedProposals.Take(vote.Slot)
			}
			c.NodeReceive(x, &m)
		}},
		{"number-before-leader", leader, "Promise", adoptIf(func(old, next model.Ballot) bool {
			return old.N < next.N || old.Leader < next.Leader
		})},
		{"number-before-leader", leader, "Promise", adoptIf(func(old, next model.Ballot) bool {
			return old.N <= next.N && old.Leader <= next.Leader
		})},
		{"above-own-promise", leader, "Promise", func(c *model.Config, x *model.Node, m model.Message) {
			promised := x.Acceptor.BallotNum
			if x.Leader.BallotNum.Leader < promised.Leader {
				x.Acceptor.BallotNum.N = x.Leader.BallotNum.N
			}
			c.NodeReceive(x, &m)
			x.Acceptor.BallotNum = promised
		}},
		{"kept-promise", restart, "StartedNode", func(c *model.Config, x *model.Node, _ model.Message) {
			vote, _ := x.Acceptor.Accepted.Get(x.Acceptor.Accepted.Last())
			x.Acceptor.BallotNum = vote.BallotNum
			*x = c.StartedNode(x.Self, x.Disk, x.Acceptor, false)
		}},
	}
	for _, bug := range bugs {
		vectors := generated(t)[bug.stage]
		first := slices.IndexFunc(vectors, func(v vector) bool {
			if v.cause() != bug.cause {
				return false
			}
			x := *v.pre
			bug.handle(v.config, &x, v.message())
			return !sameNode(x, v.post)
		})
		if assert.GreaterOrEqual(t, first, 0, bug.scenario) {
			assert.Regexp(t, "^"+bug.scenario+`/\d+$`, vectors[first].name)
		}
	}
}

// adoptIf returns a handler of Promises that orders the ballots of votes by less.
func adoptIf(less func(old, next model.Ballot) bool) func(*model.Config, *model.Node, model.Message) {
	return func(c *model.Config, x *model.Node, m model.Message) {
		for _, vote := range m.AcceptedProposals {
			if old, ok := x.Scout.AcceptedProposals.Get(vote.Slot); !ok || less(old.BallotNum, vote.Value.BallotNum) {
				x.Scout.AcceptedProposals = x.Scout.AcceptedProposals.Take(vote.Slot)
			} else {
				m.AcceptedProposals = m.AcceptedProposals.Take(vote.Slot)
			}
		}
		c.NodeReceive(x, &m)
	}
}

// A port that ignores a field of proposals fails only where two differ in nothing else.
func TestRivalProposalsDifferInEachField(t *testing.T) {
	seen := map[string]bool{}
	for _, v := range slices.Concat(generated(t)[acceptor], generated(t)[replica]) {
		m := v.message()
		rival, ok := v.pre.Replica.Decisions.Get(m.Slot)
		if m.Type == model.Decision {
			vote, voted := v.pre.Acceptor.Accepted.Get(m.Slot)
			rival, ok = vote.Proposal, voted && m.Slot == v.pre.Replica.Slot
		} else if len(v.post.Out) > 0 {
			continue // the ballot may have decided the step
		}
		if p := m.Proposal; ok {
			key := fmt.Sprint(v.cause(), p.Caller != rival.Caller, p.ClientID != rival.ClientID, p.Seq != rival.Seq)
			seen[key] = true
		}
	}
	for _, cause := range []string{"Accept", "Decision"} {
		for i, field := range []string{"caller", "clientID", "seq"} {
			assert.True(t, seen[fmt.Sprint(cause, i == 0, i == 1, i == 2)], "no %s differs only in %s", cause, field)
		}
	}
}

func sameNode(x, y model.Node) bool {
	return slices.Equal(appendValue(nil, reflect.ValueOf(x)), appendValue(nil, reflect.ValueOf(y)))
}

// A choice that appeared only where it has an effect would tell a port the condition.
func TestUnusualChoicesOccurWithAndWithoutEffect(t *testing.T) {
	seen := map[string][]bool{} // for each choice, whether it had an effect
	for _, v := range slices.Concat(generated(t)[replica], generated(t)[restart]) {
		x, m := *v.pre, v.message()
		if v.choice["resign"] == false {
			x = v.config.StartedNode(x.Self, x.Disk, x.Acceptor, false)
			seen["resign"] = append(seen["resign"], !sameNode(x, v.post))
		}
		for key, unusual := range (record{"keepRoute": true, "batch": 2}) {
			if v.choice[key] == unusual {
				v.config.NodeReceive(&x, &m)
				seen[key] = append(seen[key], !sameNode(x, v.post))
			}
		}
	}
	for _, key := range []string{"resign", "keepRoute", "batch"} {
		assert.Subset(t, seen[key], []bool{false, true}, key)
	}
}

// If only some vectors of an operator stated a choice, its presence would tell a port which branch
// of the handler to take.
func TestVectorsOfOneOperatorOrMessageStateTheSameChoices(t *testing.T) {
	keys := map[string][]string{}
	for _, v := range slices.Concat(generated(t)[:]...) {
		stated := slices.Sorted(maps.Keys(v.choice))
		if before, ok := keys[v.cause()]; ok {
			require.Equal(t, before, stated, v.name)
		}
		keys[v.cause()] = stated
	}
}

// A short batch must limit some catch-up responses, or a port could ignore the choice. It must also
// occur with ordinary responses, or it would tell a port that the sender is behind.
func TestShortBatchOccursWithOrdinaryAndCatchUpResponses(t *testing.T) {
	short := map[string]bool{} // what is sent with a short batch
	for s, vectors := range generated(t) {
		for _, v := range vectors {
			if v.choice["batch"] != 2 {
				continue
			}
			for _, m := range v.post.Out {
				short[m.Type.String()] = true
				known := v.pre.Replica.Decisions.From(m.Slot)
				if m.Type == model.Welcome && stage(s) == checkpoints && len(m.Decisions) < len(known) {
					short["cut Welcome"] = true
				}
			}
		}
	}
	for _, sent := range []string{"Promise", "Accepted", "Decision", "cut Welcome"} {
		assert.True(t, short[sent], "no %s with a short batch", sent)
	}
}

// A port that lacks a feature acts like a node without that feature's state.
func TestStagesNeedNoLaterFeature(t *testing.T) {
	for s, vectors := range generated(t)[:membership] {
		s := stage(s)
		for _, v := range vectors {
			if v.operator != "NodeReceive" {
				continue
			}
			c, x, want, m := *v.config, *v.pre, v.post, v.message()
			if v.choice["keepRoute"] == true {
				continue
			}
			c.Batch, _ = v.choice["batch"].(int)
			var disks model.Table[int]
			for _, n := range c.FirstMembers {
				disks = disks.Put(n, max(1, model.LatestDisk(x.Replica.Voters, n)))
			}
			if m.Disk != 0 {
				disks = disks.Put(m.From, m.Disk)
			}
			for _, y := range []*model.Node{&x, &want} {
				y.Replica.Voters = c.FirstVoters(disks)
				if s < reads {
					y.Replica.Reading, y.Replica.Told = 0, nil
				}
				if s < checkpoints {
					y.Disk.Slot, c.MaxSessions = 0, 1<<20
				}
			}
			c.NodeReceive(&x, &m)
			require.True(t, sameNode(x, want), "%s needs more than %s", v.name, stageNames[s])
		}
	}
}

func TestPageNamesEveryOperatorAndChoice(t *testing.T) {
	page, err := os.ReadFile(testenv.Path("docs/verify/port.md"))
	require.NoError(t, err)
	names := map[string]bool{}
	for _, v := range slices.Concat(generated(t)[:]...) {
		names[v.cause()] = true
		for key := range v.choice {
			names[key] = true
		}
	}
	for name := range names {
		assert.True(t, strings.Contains(string(page), "`"+name), "docs/verify/port.md does not name %s", name)
	}
}

// A driver that neglects one of these duties equals all vectors, and still loses a vote or serves a
// stale read. Only the page can warn its author.
func TestPageStatesTheDutiesThatVectorsCannotTest(t *testing.T) {
	page, err := os.ReadFile(testenv.Path("docs/verify/port.md"))
	require.NoError(t, err)
	text := strings.Join(strings.Fields(string(page)), " ")
	for _, duty := range []string{"of all earlier steps", "Never reuse a read number, even after a crash"} {
		assert.True(t, strings.Contains(text, duty), "docs/verify/port.md does not say %q", duty)
	}
	assert.True(t, slices.ContainsFunc(generated(t)[acceptor], func(v vector) bool {
		return strings.Contains(v.line, `"post":{},"out":[{"type":"Accepted"`)
	}), "the page's example is a step that sends an Accepted and has nothing to sync")
}

// The guide's test runs the example on all vectors of its stage, and with a bug.
func TestExampleRefusesIncompleteFiles(t *testing.T) {
	python := testenv.NeedPython(t)
	set, err := newSet(scenarios()[:2])
	require.NoError(t, err)
	dir := t.TempDir()
	require.NoError(t, set.Write(dir, io.Discard))
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		return string(text)
	}
	assert.Contains(t, read("runs/bootstrap.txt"), decode(t, set.stages[acceptor][0])["name"].(string)+": ")

	whole := read("1-acceptor.ndjson")
	lines := slices.Collect(strings.Lines(whole))
	for _, c := range []struct {
		name, text string
		exitCode   int
	}{
		{"whole", whole, 0},
		{"another message", strings.Replace(whole, `"Promise"`, `"Accepted"`, 1), 1},
		{"a later stage", read("2-leader.ndjson"), 1},
		{"the port raises", strings.Replace(whole, `"acceptor":`, `"other":`, 1), 1},
		{"no post", strings.Replace(whole, `"post":`, `"other":`, 1), 2},
		{"post is no object", strings.Replace(whole, `"post":`, `"post":1,"other":`, 1), 2},
		{"empty", "", 2},
		{"no vectors", read("6-reads.ndjson"), 2},
		{"no header", strings.Join(lines[1:], ""), 2},
		{"cut after a line", strings.Join(lines[:len(lines)-1], ""), 2},
		{"cut within a line", whole[:len(whole)-9], 2},
		{"another version", strings.Replace(whole, `"version":`, `"version":9`, 1), 2},
	} {
		path := filepath.Join(dir, "file")
		require.NoError(t, os.WriteFile(path, []byte(c.text), 0o644))
		run := exec.CommandContext(t.Context(), python, "-B", testenv.Path("checker/examples/port/run.py"), path)
		output, _ := run.CombinedOutput()
		assert.Equal(t, c.exitCode, run.ProcessState.ExitCode(), "%s: %s", c.name, output)
		assert.True(t, strings.HasPrefix(string(output), path), "%s: %s", c.name, output)
		if c.exitCode == 1 {
			assert.Regexp(t, `: \S+/\d+ differs\n.*\n  choice \{`, string(output), c.name)
		}
	}
}
