package httpapi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"multipaxos/impl/batch"
	"multipaxos/impl/internal/testutil/seeded"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
)

// This file has the member of the random tests that run a server without a cluster. It can be in
// any state and return any error, however rarely a real one would.

func pick[T any](r interface{ IntN(int) int }, choices ...T) T { return choices[r.IntN(len(choices))] }

// A scriptedMember describes each call in a line of text, and passes it to a function.
type scriptedMember struct {
	status func() member.Status
	call   func(ctx context.Context, description string) (output string, err error)
	write  func(io.Writer) error // writes the state
}

// A basicMember hides the optional methods.
type basicMember struct{ Member }

const backupHeader = "backup of "

func (m *scriptedMember) Status() member.Status { return m.status() }

func (m *scriptedMember) Invoke(ctx context.Context, input string) (string, error) {
	return m.call(ctx, "Invoke "+input)
}

func (m *scriptedMember) Execute(ctx context.Context, c batch.Command) (string, error) {
	return m.call(ctx, fmt.Sprintf("Execute %d %d %d %s", c.Session, c.Seq, c.Low, c.Input))
}

func (m *scriptedMember) ReadWithin(ctx context.Context, query string, age time.Duration) (string, error) {
	return m.call(ctx, fmt.Sprintf("ReadWithin %v %s", age, query))
}

func (m *scriptedMember) Snapshot(ctx context.Context) (string, error) {
	return m.call(ctx, "Snapshot")
}

func (m *scriptedMember) Stream(ctx context.Context) (func(io.Writer) error, error) {
	_, err := m.call(ctx, "Stream")
	return m.write, err
}

func (m *scriptedMember) StreamBackup(ctx context.Context) (func(io.Writer) error, int64, error) {
	return m.backup(ctx, "StreamBackup")
}

func (m *scriptedMember) StreamLocalBackup(ctx context.Context) (func(io.Writer) error, int64, error) {
	return m.backup(ctx, "StreamLocalBackup")
}

func (m *scriptedMember) backup(ctx context.Context, method string) (func(io.Writer) error, int64, error) {
	state, err := m.call(ctx, method)
	return func(w io.Writer) error {
		_, err := io.WriteString(w, backupHeader+state)
		return err
	}, int64(len(backupHeader + state)), err
}

func (m *scriptedMember) do(ctx context.Context, description ...any) error {
	_, err := m.call(ctx, strings.TrimSpace(fmt.Sprintln(description...)))
	return err
}

func (m *scriptedMember) Remove(ctx context.Context, a paxos.NodeID) error {
	return m.do(ctx, "Remove", a)
}
func (m *scriptedMember) Promote(ctx context.Context) error           { return m.do(ctx, "Promote") }
func (m *scriptedMember) Upgrade(ctx context.Context) (uint64, error) { return 7, m.do(ctx, "Upgrade") }

func (m *scriptedMember) TransferLeadership(ctx context.Context, a paxos.NodeID) error {
	return m.do(ctx, "TransferLeadership", a)
}

func (m *scriptedMember) Bootstrap(ctx context.Context, absent ...paxos.NodeID) error {
	return m.do(ctx, "Bootstrap", absent)
}

// An outcome is a response as docs/reference/http.md classifies it.
type outcome struct {
	code   int
	effect effect
}

// An effect says whether a refused request may have taken effect.
type effect int

const (
	noEffect effect = iota
	unknownEffect
)

type memberError struct {
	err error
	outcome
}

func unknownBecause(err error) error { return fmt.Errorf("%w: %w", member.ErrUnknown, err) }

// memberErrors repeats docs/reference/http.md, so that the oracle does not trust the table of
// status codes.
var memberErrors = []memberError{
	{member.ErrNoReader, outcome{400, noEffect}},
	{member.ErrReservedSession, outcome{400, noEffect}},
	{member.ErrNoMember, outcome{404, noEffect}},
	{member.ErrClusterExists, outcome{409, noEffect}},
	{member.ErrKeyReused, outcome{409, noEffect}},
	{member.ErrLastMember, outcome{409, noEffect}},
	{member.ErrFewVotes, outcome{409, noEffect}},
	{member.ErrNoUpgrade, outcome{409, noEffect}},
	{member.ErrNoSuccessor, outcome{409, noEffect}},
	{unknownBecause(member.ErrWithdrawn), outcome{409, unknownEffect}},
	{unknownBecause(member.ErrForgotten), outcome{410, unknownEffect}},
	{member.ErrTooLarge, outcome{413, noEffect}},
	{unknownBecause(member.ErrPanicked), outcome{422, unknownEffect}},
	{member.ErrBusy, outcome{503, noEffect}},
	{member.ErrClosed, outcome{503, noEffect}},
	{member.ErrDisk, outcome{503, noEffect}},
	{member.ErrRemoved, outcome{503, noEffect}},
	{member.ErrDiffers, outcome{503, noEffect}},
	{member.ErrNoResponse, outcome{503, noEffect}},
	{context.DeadlineExceeded, outcome{503, noEffect}},
	{errors.New("another error"), outcome{503, noEffect}},
	{unknownBecause(context.DeadlineExceeded), outcome{504, unknownEffect}},
	{unknownBecause(member.ErrClosed), outcome{504, unknownEffect}},
	{unknownBecause(member.ErrDisk), outcome{504, unknownEffect}},
	{unknownBecause(member.ErrRemoved), outcome{504, unknownEffect}},
	{member.ErrNotYet, outcome{504, unknownEffect}},
}

// randomStatus returns the status of a healthy node with up to three changes, often at a limit.
func randomStatus(r *seeded.Run) member.Status {
	n := func() uint64 { return r.Uint64N(1000) }
	s := member.Status{Self: 1, ClusterID: "id", Disk: paxos.DiskID(r.Uint64()), Joined: true,
		Leader: pick[paxos.NodeID](r, 1, 2), LeaderTimeout: pick(r, 300*time.Millisecond, time.Second, time.Hour),
		Votes: r.IntN(2) == 0, Learner: r.IntN(2) == 0, Leads: r.IntN(2) == 0, Slot: paxos.Slot(n()),
		Known: paxos.Slot(n()), Checkpoint: paxos.Slot(n()), Voted: paxos.Slot(n()), Waiting: int(n()),
		LogBytes: int(n()), SlowCalls: n(), LeaderChanges: n(), Panics: n(), Proposals: n(), Commands: n(), Reads: n(),
		Syncs: n(), Differ: pick(r, nil, []paxos.NodeID{2}, []paxos.NodeID{2, 3})}
	s.Ballot.N = n()
	for a := range paxos.NodeID(1 + r.IntN(6)) {
		if a == 0 && r.IntN(5) > 0 || a > 0 && r.IntN(8) > 0 {
			s.Members = append(s.Members, a+1)
			s.Voters = append(s.Voters,
				paxos.Voter{Address: a + 1, Disk: paxos.DiskID(r.Uint64()), From: paxos.Slot(n())})
		}
		if a > 0 {
			s.Peers = append(s.Peers, transport.Peer{Address: a + 1, At: fmt.Sprint("at", int(a)),
				Sent: n(), Dropped: n(), Connected: r.IntN(4) > 0, Receiving: r.IntN(2) == 0,
				LastError: pick(r, "", "refused", "rejected by peer: old copy")})
		}
	}
	duration := func() time.Duration {
		limit := pick(r, s.LeaderTimeout, 5*s.LeaderTimeout, 5*time.Minute)
		return limit + pick(r, -time.Millisecond, 0, time.Millisecond)
	}
	changes := []func(){
		func() { s.Error = "the disk has failed" },
		func() { s.Removed = true },
		func() { s.Superseded = true },
		func() { s.Tolerance = &member.Tolerance{Failures: r.IntN(5) - 2} },
		func() { s.Quarantined = true },
		func() { s.Recovering = true },
		func() { s.Joined, s.ClusterID = false, pick(r, "", "id") },
		func() { s.Leader = 0 },
		func() { s.Peers = nil },
		func() { s.Foreign = []member.ForeignPeer{{Node: 2, Reason: "another cluster"}} },
		func() { s.Turn = duration() },
		func() { s.Stalled = duration() },
		func() { s.Applying, s.Queued, s.Canceled = duration(), 3*time.Second, 17 },
		func() { s.Holds, s.Held, s.NoLoadControl = 19, 7*time.Second, true },
	}
	for range r.IntN(4) {
		pick(r, changes...)()
	}
	return s
}

// whyUnready returns a part of the reason that a node must give, or "" if it must be ready.
func whyUnready(s member.Status) string {
	reached, connected, receiving := 0, 0, 0
	for _, a := range s.Members {
		isConnected := func(p transport.Peer) bool { return p.Address == a && p.Connected }
		if a == s.Self || slices.ContainsFunc(s.Peers, isConnected) {
			reached++
		}
	}
	for _, p := range s.Peers {
		connected, receiving = connected+int(boolValue(p.Connected)), receiving+int(boolValue(p.Receiving))
	}
	rejects := func(p transport.Peer) bool { return !p.Connected && strings.Contains(p.LastError, "rejected") }
	minority, reportsPeers := 2*reached <= len(s.Members), len(s.Peers) > 0
	for _, reason := range []struct {
		holds bool
		text  string
	}{
		{s.Error != "", s.Error},
		{s.Removed, "removed"},
		{s.Superseded, "later data directory"},
		{s.Quarantined, "differs"},
		{!s.Joined && reportsPeers && connected == 0, "reaches no peer"},
		{!s.Joined && reportsPeers && receiving == 0, "no peer has connected"},
		{!s.Joined && s.ClusterID != "", "is receiving"},
		{!s.Joined, "cluster init"},
		{minority && len(s.Foreign) > 0, "rejects N2: another cluster"},
		{minority && slices.ContainsFunc(s.Peers, rejects), "rejects it: old copy"},
		{minority && reportsPeers, fmt.Sprintf("reaches %d of %d members", reached, len(s.Members))},
		{s.Recovering, "waits for the votes"},
		{s.Leader == 0, "no leader"},
		{s.Turn > 5*s.LeaderTimeout, "event loop"},
		{s.Stalled > 5*s.LeaderTimeout, "no progress"},
		{s.Tolerance != nil && !s.Votes && !s.Learner, "no vote"},
	} {
		if reason.holds {
			return reason.text
		}
	}
	return ""
}

func livenessCode(s member.Status) int {
	if s.Error != "" || max(s.Turn, s.Applying) > 5*time.Minute {
		return http.StatusServiceUnavailable
	}
	return http.StatusOK
}

// statusMetrics returns the values that the help texts of the metrics promise.
func statusMetrics(s member.Status) map[string]any {
	values := map[string]any{
		"votes": s.Votes, "learner": s.Learner, "leads": s.Leads, "quarantined": s.Quarantined,
		"foreign_peers": len(s.Foreign), "states_differing": len(s.Differ), "ballot": s.Ballot.N,
		"slot": uint64(s.Slot), "known_slot": uint64(s.Known), "waiting_commands": s.Waiting, "log_bytes": s.LogBytes,
		"queued_seconds": s.Queued.Seconds(), "canceled_calls_total": float64(s.Canceled),
		"holds_total": float64(s.Holds), "held_seconds_total": s.Held.Seconds(),
		"load_control":    boolValue(!s.NoLoadControl),
		"stalled_seconds": s.Stalled.Seconds(), "turn_seconds": s.Turn.Seconds(),
		"machine_call_seconds": s.Applying.Seconds(), "machine_slow_calls_total": s.SlowCalls,
		"leader_changes_total": s.LeaderChanges, "machine_panics_total": s.Panics, "proposals_total": s.Proposals,
		"commands_total": s.Commands, "reads_total": s.Reads, "disk_syncs_total": s.Syncs,
		"failures_tolerated": cmp.Or(s.Tolerance, &member.Tolerance{Failures: -1}).Failures,
	}
	for _, p := range s.Peers {
		label := fmt.Sprintf("{peer=%q}", p.Address)
		values["peer_connected"+label] = p.Connected
		values["peer_sent_frames_total"+label], values["peer_dropped_frames_total"+label] = p.Sent, p.Dropped
	}
	return values
}
