package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// learner starts N4 on disk 4, after a Welcome from a cluster of three.
func learner() *Node {
	c := config(3)
	c.Alpha, c.CheckpointEvery = 1, 1
	return voter(c, 4, Durable{First: 1})
}

func restart(n *Node) *Node { return NewNode(n.Config, n.Self, n.Durable(), false, &Out{}) }

// messagesOf returns the messages of a step, without their envelopes.
func messagesOf(out *Out) (list []Message) {
	for _, e := range out.Messages {
		list = append(list, e.Message)
	}
	return list
}

func TestStagesFollowLog(t *testing.T) {
	require.Equal(t, StageEmpty, NewNode(config(3), 4, Durable{Disk: 4}, false, &Out{}).Stage())

	n := learner()
	for i, step := range []struct {
		decision Proposal
		want     Stage
	}{
		{red, StageLearner},
		{Proposal{Caller: 4, Disk: 4}, StageVoter},
		{Proposal{Caller: 4, Seq: 1}, StageRemoved},
		{Proposal{Caller: 4, Seq: 2, Disk: 5}, StageSuperseded},
	} {
		slot := Slot(i + 1)
		out := receive(t, n, 1, Decision{slot, step.decision})
		require.Equal(t, []Write{Voted{slot, storedDecision(step.decision), slot + 1}}, out.Writes)
		require.Equal(t, step.want, n.Stage(), "after %v", step.decision)

		n = restart(n)
		require.Equal(t, step.want, n.Stage(), "after %v and a restart", step.decision)
		require.Equal(t, step.want != StageLearner, n.Acceptor != nil)
	}
}

func TestDeferredVoteStillCatchesUp(t *testing.T) {
	n := learner()
	receive(t, n, 1, Decision{2, red})
	ask := func(deferVote bool) []Message {
		var out Out
		n.DeferVote = deferVote
		n.Fire(Timer{n.Replica.ID(), CatchupTimeout}, &out)
		return messagesOf(&out)
	}
	require.Equal(t, []Message{Propose{Slot: 1}}, ask(true))
	require.Equal(t, []Message{Propose{Slot: 1}, Propose{3, Proposal{Caller: 4, Disk: 4}}}, ask(false))
}

// A node responds with decisions for the slots in the window of Compact, and with a snapshot for
// earlier ones. That also holds after a restart, but only if the disk says Retained.
func TestRetainedSlotsAreServed(t *testing.T) {
	const checkpoint = Slot(4)
	requireServesFrom := func(n *Node, first Slot) {
		for slot := Slot(1); slot < checkpoint; slot++ {
			response := messagesOf(receive(t, n, 2, Propose{Slot: slot}))[0]
			if slot < first {
				require.IsType(t, Welcome{}, response)
			} else {
				require.Equal(t, Decision{slot, red}, response)
			}
		}
	}
	for window, first := range []Slot{4, 3, 2, 1, 1, 1} {
		for _, n := range []*Node{learner(), voter(learner().Config, 3, Durable{})} {
			for slot := Slot(1); slot < checkpoint; slot++ {
				receive(t, n, 1, Decision{slot, red})
			}
			n.Compact(checkpoint, Slot(window), n.Snapshot().State(), &Out{})
			requireServesFrom(n, first)
			requireServesFrom(restart(n), first)

			n.durable.Retained = false
			requireServesFrom(restart(n), checkpoint)
		}
	}
}
