package stepper

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/member/base"
	"multipaxos/impl/internal/member/call"
	"multipaxos/impl/internal/member/membertest"
	"multipaxos/impl/paxos"
)

var errInjected = errors.New("injected")

// A host is the least that a Stepper needs around it. It runs N1, and queues each message as a
// frame that holds the message's kind.
type host struct {
	*Stepper
	queued     []string
	events     []string // the fsyncs and the frames that have left, in order
	diskErr    error
	machineErr error
}

func newHost(t *testing.T) *host {
	h := &host{}
	files := membertest.HookFiles(&disk.Memory{}, func(operation, _ string) error {
		if operation != "sync" {
			return nil
		}
		h.events = append(h.events, "fsync")
		return h.diskErr
	})
	log, err := disk.Create(files, disk.Identity{Cluster: "test", Address: 1, Disk: 1})
	require.NoError(t, err)

	node := membertest.Steps(membertest.Node())
	h.Stepper = New(membertest.Env(), log, nil, Config{Node: node.Config, Clock: time.Now,
		MachineErr:     func() error { return h.machineErr },
		CheckSnapshots: func([]paxos.Write) error { return nil }})
	h.Connect(Exits{Frames: frames{h}, Responses: call.NewResponseQueue(h.Respond),
		Send: func(_ paxos.NodeID, frame []byte, _ bool) bool {
			h.events = append(h.events, string(frame))
			return true
		}})
	h.Start(node.Durable())
	h.events = nil
	return h
}

type frames struct{ *host }

func (f frames) Flush() {
	for _, frame := range f.queued {
		f.Send(2, []byte(frame), false)
	}
	f.queued = nil
}

func (h *host) receive(message paxos.Message) {
	for _, e := range h.Receive(2, message).Messages {
		h.queued = append(h.queued, reflect.TypeOf(e.Message).Name())
	}
}

func (h *host) finishTurn() error {
	_, _, err := h.Sync()
	h.EndTurn(false)
	return err
}

func accept(leader paxos.NodeID, slot paxos.Slot) paxos.Accept {
	return paxos.Accept{BallotNum: paxos.Ballot{N: 1, Leader: leader}, Slot: slot}
}

// The first Told reports no write. The second reports the votes, although its step writes nothing.
func TestOutputWaitsFromTheFirstWriteOfATurn(t *testing.T) {
	h := newHost(t)
	for _, message := range []paxos.Message{paxos.Ask{Number: 1}, accept(2, 1), accept(2, 2), paxos.Ask{Number: 2}} {
		h.receive(message)
	}
	require.NoError(t, h.finishTurn())
	require.Equal(t, []string{"Told", "fsync", "Accepted", "Accepted", "Told"}, h.events)
}

// A later fsync may succeed although the writes are lost.
func TestNothingLeavesAfterAFailedFsync(t *testing.T) {
	h := newHost(t)
	h.receive(accept(2, 1))
	h.diskErr = errInjected
	require.ErrorIs(t, h.finishTurn(), base.ErrDisk)
	h.diskErr = nil
	require.Error(t, h.finishTurn())
	require.NotContains(t, h.events, "Accepted")
}

func TestOwnVoteWaitsForTheFsync(t *testing.T) {
	h := newHost(t)
	vote := h.Receive(1, accept(1, 1)).Messages[0].Message
	h.SendToSelf(vote)
	h.SendToSelf(paxos.Ask{Number: 1})
	require.Equal(t, paxos.Ask{Number: 1}, h.TakeMessageToSelf())
	require.False(t, h.HasMessageToSelf())

	_, ownVotes, err := h.Sync()
	require.NoError(t, err)
	require.Equal(t, []paxos.Accepted{vote.(paxos.Accepted)}, ownVotes)
}

func TestEarlyFrameStopsTheMember(t *testing.T) {
	for name, write := range map[string]func(*host){
		"a vote":                           func(h *host) { h.receive(accept(2, 1)) },
		"a write that the gate has missed": func(h *host) { h.log.Append([]paxos.Write{paxos.Promised{}}) },
	} {
		h := newHost(t)
		write(h)
		require.False(t, h.Send(2, []byte("early"), false), name)
		require.ErrorContains(t, h.Err(), "before the log is synced", name)
		require.Empty(t, h.events, name)
	}
}

func TestStepOfAFailedMemberHasNoEffect(t *testing.T) {
	h := newHost(t)
	h.machineErr = errInjected
	require.Empty(t, h.Receive(2, accept(2, 1)).Messages)
	require.Zero(t, h.log.Unsynced())
	require.ErrorIs(t, h.Err(), errInjected)
}
