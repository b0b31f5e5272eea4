package refine

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
	"multipaxos/impl/trace"
)

// Only a voter that is not leading may start an election.
func TestRejectsCampaignOfIneligibleNode(t *testing.T) {
	h, events := recordTrace(t, 0, 40) // the membership changes in this run
	for name, matches := range map[string]func(s *trace.State) bool{
		"joining node": func(s *trace.State) bool { return s.Replica == nil },
		"learner":      func(s *trace.State) bool { return s.Replica != nil && s.Leader == nil },
		"leader": func(s *trace.State) bool {
			return s.Leader != nil && s.Leader.Active && s.Leader.BallotNum == s.Acceptor.BallotNum
		},
	} {
		t.Run(name, func(t *testing.T) {
			i := slices.IndexFunc(events, func(e trace.Event) bool {
				return e.IsStep() && e.Left == len(e.Sent) && matches(&e.State)
			})
			require.NotEqual(t, -1, i, "the run has no such node")
			e := events[i]
			campaign := trace.Event{Seq: e.Seq + 1, Time: e.Time, Node: e.Node, Action: "ReplicaCampaign",
				State: e.State, Timer: &trace.Timer{Kind: paxos.ElectionTimeout},
				Writes: []paxos.Write{paxos.Scouted{BallotNum: paxos.Ballot{N: 1, Leader: e.Node}}}}
			verdict := validate(t, h, append(events[:i+1:i+1], campaign))
			require.NotNil(t, verdict)
			require.Equal(t, campaign.Seq, verdict.Seq)
			require.Equal(t, Guard+" role", verdict.Conjunct+" "+verdict.Field)
		})
	}
}
