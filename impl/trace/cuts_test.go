package trace

import (
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/paxos"
)

// A message may not cross a cut link, but may go the other way, and may cross the link
// once it is restored.
func TestNoMessageCrossesCutLink(t *testing.T) {
	var c Cuts
	cut := func(links ...Link) error { return c.Step(&Event{Action: Fault, Change: Change{Cut: &links}}) }
	send := func(from, to paxos.Address) error {
		e := paxos.Envelope{Config: 1, From: from, To: to, Message: paxos.Join{Disk: 1}}
		return c.Step(&Event{Node: to, Action: "ReceiveJoin", Message: &Message{ID: 7, Envelope: e}})
	}
	lose := func(from, to paxos.Address, why string) error {
		return c.Step(&Event{Action: Lose, ID: 7, Text: why, original: paxos.Envelope{From: from, To: to}})
	}
	require.NoError(t, send(1, 2))
	require.ErrorContains(t, lose(1, 2, CutOff), "message 7 was lost to a partition, but its link is not cut")
	require.NoError(t, cut(Link{1, 2}))
	require.ErrorContains(t, send(1, 2), "message 7 crossed a cut link: N1->N2 Join")
	require.NoError(t, send(2, 1))
	require.NoError(t, send(1, 3))
	require.NoError(t, lose(1, 2, CutOff))
	require.NoError(t, lose(2, 1, Lost))
	require.NoError(t, cut())
	require.NoError(t, send(1, 2))
}
