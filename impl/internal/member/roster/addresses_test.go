package roster

import (
	"errors"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// announce has a peer say its own address, and runs a turn.
func (r *rosterTest) announce(from paxos.NodeID, address string) {
	r.HandleGreeting(from, &peermsg.Greeting{Address: address})
	r.after(0)
}

// hint has N4 say the address of a node.
func (r *rosterTest) hint(a paxos.NodeID, address string, current bool) {
	r.HandleGreeting(4, &peermsg.Greeting{Others: []peermsg.AddressHint{{Node: a, Current: current, Address: address}}})
}

func TestBestInformedAddressIsDialedAndPassedOn(t *testing.T) {
	r := newRosterTest(t)
	for i, step := range []struct {
		event   func()
		address string
		current bool
	}{
		{func() { r.hint(3, "a:1", false) }, "a:1", false},
		{func() { r.hint(3, "b:1", false) }, "a:1", false},
		{func() { r.hint(3, "c:1", true) }, "c:1", false},
		{func() { r.announce(3, "") }, "c:1", false},
		{func() { r.announce(3, "two\nlines") }, "c:1", false},
		{func() { r.announce(3, "refused") }, "c:1", false},
		{func() { r.announce(3, "d:1") }, "d:1", true},
		{func() { r.hint(3, "e:1", true) }, "d:1", true},
		{func() { r.after(time.Hour) }, "d:1", false},
		{func() { r.hint(1, "f:1", true); r.hint(paxos.MaxAddress, "f:1", false) }, "d:1", false},
		{func() { r.announce(2, "home:2") }, "d:1", false},
	} {
		step.event()
		r.GreetNow(2)
		r.after(0)
		require.Equal(t, dialList{3: step.address}, r.dials, i)
		want := peermsg.AddressHint{Node: 3, Current: step.current, Address: step.address}
		require.Equal(t, []peermsg.AddressHint{want}, r.sent[2].Others, i)
	}
}

func TestRestartKeepsTheAddressesOfMembers(t *testing.T) {
	r := newRosterTest(t)
	r.announce(4, "learner:4")
	r.announce(paxos.MaxAddress, "away:63")
	require.Zero(t, r.writes, "no member has moved")
	r.members = r.members.With(paxos.MaxAddress)
	r.after(0)

	r.restart()
	r.members = membertest.ThreeMembers // it has yet to catch up
	r.announce(2, "away:2")
	r.restart()
	require.Equal(t, dialList{2: "away:2", paxos.MaxAddress: "away:63"}, r.dials)

	r.file = strings.Replace(r.file, "away", "awry", 1)
	r.restart()
	require.Empty(t, r.dials, "the file is damaged")
}

// Each write blocks the event loop for an fsync.
func TestFailedWriteIsRepeatedButNotInEveryTurn(t *testing.T) {
	r := newRosterTest(t)
	r.writeErr = errors.New("disk full")
	r.announce(2, "away:2")
	r.after(1)
	require.Equal(t, 1, r.writes)

	r.writeErr = nil
	r.after(time.Hour)
	r.after(time.Hour)
	require.Equal(t, 2, r.writes)
	r.restart()
	require.Equal(t, dialList{2: "away:2"}, r.dials)
}

func TestNetworkWithoutAddressesLeavesTheFileAlone(t *testing.T) {
	r := newRosterTest(t)
	r.Roster = New(r.env, Config{Outbox: r.outbox, Saved: "N2 away:2\n",
		Ping:      func(paxos.NodeID) {},
		WriteFile: func(string, string) error { r.writes++; return nil }})
	r.announce(2, "other:2")
	require.Empty(t, r.sent[2].Address)
	require.Zero(t, r.writes)
}

type unreadableFiles struct{ disk.Files }

func (unreadableFiles) List() ([]string, error)     { return []string{"addresses"}, nil }
func (unreadableFiles) Read(string) ([]byte, error) { return nil, base.ErrDisk }

func TestMissingFileIsNormalAndAnUnreadableOneIsAnError(t *testing.T) {
	var text strings.Builder
	log := slog.New(slog.NewTextHandler(&text, nil))
	_, err := LoadAddresses(new(disk.Memory), log)
	require.NoError(t, err)
	require.Empty(t, text.String())

	_, err = LoadAddresses(unreadableFiles{}, log)
	require.ErrorIs(t, err, base.ErrDisk)
}
