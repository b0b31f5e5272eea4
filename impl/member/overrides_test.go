package member

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/internal/server/simhook"
	"multipaxos/impl/paxos"
	"multipaxos/impl/wire"
)

// submatchesIn returns the first group of each match in the source files that match the patterns.
func submatchesIn(t *testing.T, expression string, patterns ...string) (found []string) {
	pattern := regexp.MustCompile(expression)
	for _, glob := range patterns {
		paths, err := filepath.Glob(glob)
		require.NoError(t, err)
		for _, path := range slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") }) {
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			for _, match := range pattern.FindAllSubmatch(text, -1) {
				found = append(found, string(match[1]))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(found)))
}

func TestEachOverrideHasAnEnd(t *testing.T) {
	for _, o := range allOverrides() {
		assert.NotEmpty(t, o.until, o.name)
	}
}

// This finds a name that two rows share, and a table that allOverrides omits.
func TestEachOverrideIsListedOnce(t *testing.T) {
	assert.ElementsMatch(t, overrideNames(), submatchesIn(t, `\t(?:name: +|\{)"([^"]*)",`, "overrides.go"))
}

func TestFilterRunsTheRowsOfAKindInOrder(t *testing.T) {
	var calls []string
	row := func(name string, withholds bool, on ...kind) override[paxos.Envelope] {
		return override[paxos.Envelope]{
			on:      on,
			observe: func(*core, paxos.Envelope) { calls = append(calls, name+" observes") },
			when:    func(*core, paxos.Envelope) bool { return withholds },
			instead: func(*core, paxos.Envelope) { calls = append(calls, name+" acts") },
		}
	}
	table := newFilterTable(kindOfEnvelope, []override[paxos.Envelope]{
		row("a", false, kindAsk), row("b", false), row("c", true, kindJoin, kindAsk), row("d", false),
	})
	m := &core{env: &base.Env{}}

	assert.True(t, table.withholds(m, paxos.Envelope{Message: paxos.Ask{}}))
	assert.Equal(t, []string{"a observes", "b observes", "c observes", "c acts"}, calls)

	calls = nil
	assert.False(t, table.withholds(m, paxos.Envelope{Message: paxos.Accepted{}}))
	assert.Equal(t, []string{"b observes", "d observes"}, calls)
}

func TestReportedOverridesAreThoseOfTheList(t *testing.T) {
	reported := submatchesIn(t, `ReportOverride\("([^"]*)"\)`, "*.go", "../internal/member/*/*.go")
	var listed []string
	for _, o := range otherOverrides {
		listed = append(listed, o.name)
	}
	assert.ElementsMatch(t, listed, reported)
}

// The simulator seldom or never meets these situations; see its TestEachOverrideApplies.
func TestRareOverridesApply(t *testing.T) {
	for name, provoke := range map[string]func(*Member, *core){
		"inbox-full": func(m *Member, _ *core) {
			_ = m.inbox.putFrame(base.MaxInboxBytes, nil)
			m.receiveFrame(1, wire.AppendMessage(frameOf(nil), paxos.Stalled{}))
		},
		"propose-to-learner": func(_ *Member, c *core) {
			c.handleMessage(1, paxos.Propose{Slot: 1, Proposal: paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1}})
		},
		"removed-node": func(_ *Member, c *core) {
			c.options.Removed = []paxos.NodeID{3}
			stamp := peermsg.Stamp{State: peermsg.StampEmpty, Config: c.config.ID}
			c.handlePart(&peermsg.Part{From: 3, Stamp: stamp, Paxos: paxos.Join{}})
		},
		"too-many-decisions": func(_ *Member, c *core) {
			large := paxos.Proposal{Caller: 1, ClientID: 7, Seq: 1, Input: strings.Repeat("x", MaxCommand)}
			for i := range paxos.Slot(2 * c.env.Limits.BacklogBytes / MaxCommand) {
				c.handleMessage(1, paxos.Decision{Slot: c.node.Replica.Slot + 1 + i, Proposal: large})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var applied sync.Map
				c := newCluster(t, 1, func(o *Options) {
					o.simulation = &simhook.Env{BeforeSnapshotTask: func() {},
						OnOverride: func(name string) { applied.Store(name, true) }}
				})
				c.joined()
				c.addLearners(1)
				hasApplied := func() bool { _, ok := applied.Load(name); return ok }

				require.False(t, hasApplied())
				learner := c.nodes[2]
				require.True(t, inspect(t, learner, func(c *core) bool { provoke(learner, c); return hasApplied() }))
			})
		})
	}
}
