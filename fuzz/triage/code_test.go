package triage

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/fuzz/runs"
	"multipaxos/fuzz/savedrun"
	"multipaxos/impl/paxos"
	"multipaxos/impl/sim"
)

// A faultyRequester has another method Fire.
type faultyRequester struct {
	*paxos.Requester
	fire func(*paxos.Requester, *paxos.Out)
}

func (q faultyRequester) Fire(out *paxos.Out, _ paxos.TimerKind) { q.fire(q.Requester, out) }

func withRequester(fire func(*paxos.Requester, *paxos.Out)) paxos.Constructors {
	roles := paxos.DefaultRoles()
	roles.Requester = func(n *paxos.Node, client paxos.ClientID, seq uint64, input string) paxos.Role {
		return faultyRequester{paxos.NewRequester(n, client, seq, input), fire}
	}
	return roles
}

// reportOn returns the report and the Porcupine page of a run with faulty Requesters. Its client
// calls before the node has joined a cluster, so the first attempt is in vain.
func reportOn(t *testing.T, bug string, fire func(*paxos.Requester, *paxos.Out)) (report, page string) {
	roles := withRequester(fire)
	s := runs.Run{Machine: "bank", Nodes: 2, Clients: 1, Operations: 1, Roles: roles, SkipValidation: true,
		Calls: [][]runs.Call{{runs.CallRead}}, Acts: []sim.Act{{Kind: sim.Turn}}}
	f, err := savedrun.New("a title", bug, "", s)
	require.NoError(t, err)
	path, err := f.Save(t.TempDir(), "run")
	require.NoError(t, err)
	_, history := savedrun.Pages(path)
	text, err := os.ReadFile(history)
	require.NoError(t, err)
	return Report(f, path, WithoutCheck), string(text)
}

func dereferenceNil(_ *paxos.Requester, out *paxos.Out) { new(paxos.Requester).SendInvoke(out) }

func TestPanicShowsItsLineAndStack(t *testing.T) {
	report, page := reportOn(t, "", dereferenceNil)
	assert.Regexp(t, `\ncode: +\(\*Requester\)\.SendInvoke \(impl/paxos/requester.go:\d+\)\n`, report)
	assert.Regexp(t, `(?s)\nstack: .*\(\*Node\)\.Invoke .*\nnext: +read the stack`, report)
	assert.NotContains(t, report, "history:")
	assert.Regexp(t, `"line assigns".*out\.Local\(Invoke`, page)
	assert.Regexp(t, `id="stack".*\(\*Node\)\.Invoke`, page)
	assert.Contains(t, page, "The drawing has 0 of 1 operation", "a read without a response has no bar")
	assert.NotRegexp(t, `(?i)injected`, page)
}

func TestStuckCallNamesTheRoleWithoutTimer(t *testing.T) {
	report, page := reportOn(t, "", (*paxos.Requester).SendInvoke)
	for _, text := range []string{report, page} {
		assert.Regexp(t, `(?s)without a timer:.* the Requester of \[N1.* has no Retransmit timer.*Requester\)\.Fire`, text)
	}
	assert.NotContains(t, report, "same mistake")
}

func TestBannerSaysThatTheBugIsInjected(t *testing.T) {
	_, page := reportOn(t, "S1", dereferenceNil)
	assert.Regexp(t, `(?s)Injected bug</b> S1: a title.*</header>.*has the injected bug`, page)
}
