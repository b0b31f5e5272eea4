package httpapi

import (
	"cmp"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
	"multipaxos/impl/transport"
	"multipaxos/internal/version"
)

// This file serves GET /status and the two health checks. A node is live (GET /healthz/live) unless
// it needs a restart. It is ready (GET /healthz) if it can probably execute commands now.
//
// The checks use three durations of member.Status. Turn is how long the current iteration of the
// node's event loop has lasted, Applying how long the current calls of its state machine have, and
// Stalled how long requests have been waiting without progress.

// Status is the response to GET /status.
type Status struct {
	member.Status
	// DiskHex and VotersHex repeat the IDs of data directories in hexadecimal, as they appear in
	// the log. The numbers are too large for languages that decode JSON numbers as doubles.
	DiskHex   string  `json:"disk_hex"`
	VotersHex []voter `json:"voters_hex"`
	// Unready says why GET /healthz fails, or is empty.
	Unready string `json:"unready,omitempty"`
	// BinaryVersion identifies the build of the server's binary.
	BinaryVersion string `json:"binary_version,omitempty"`
}

type voter struct {
	Address paxos.NodeID `json:"address"`
	Disk    string       `json:"disk_hex"`
	From    paxos.Slot   `json:"from"`
}

// StatusOf returns a member's status with the fields of Status that derive from it.
func StatusOf(s member.Status) Status {
	status := Status{Status: s, DiskHex: Hex(s.Disk), VotersHex: []voter{}, Unready: Unready(s)}
	for _, v := range s.Voters {
		status.VotersHex = append(status.VotersHex, voter{v.Address, Hex(v.Disk), v.From})
	}
	return status
}

// Hex formats the ID of a data directory as the log does.
func Hex(disk paxos.DiskID) string { return strconv.FormatUint(uint64(disk), 16) }

func (h *handler) status(*http.Request) (any, error) { return h.currentStatus(), nil }

func (h *handler) currentStatus() Status {
	s := StatusOf(h.member.Status())
	s.Unready, s.BinaryVersion = h.unready(s.Status), version.String()
	return s
}

const (
	// livenessTimeout is how long the event loop or the state machine may be blocked before the
	// node needs a restart. Installing a snapshot of 10 GB takes minutes.
	livenessTimeout = 5 * time.Minute
	// readinessTimeouts is the number of leader timeouts without progress after which a node is not
	// ready. An election takes one or two.
	readinessTimeouts = 5
)

func (h *handler) liveness(*http.Request) (any, error) {
	switch s := h.member.Status(); {
	case s.Error != "":
		return nil, errorf(http.StatusServiceUnavailable, "%s", s.Error)
	case s.Turn > livenessTimeout:
		return nil, errorf(http.StatusServiceUnavailable, "%s", blockedReason(s))
	case s.Applying > livenessTimeout:
		return nil, errorf(http.StatusServiceUnavailable, "the state machine has been blocked for %v",
			s.Applying.Round(time.Second))
	}
	return map[string]bool{"live": true}, nil
}

func (h *handler) readiness(*http.Request) (any, error) {
	if reason := h.unready(h.member.Status()); reason != "" {
		return nil, errorf(http.StatusServiceUnavailable, "%s", reason)
	}
	return map[string]bool{"ready": true}, nil
}

// unready extends Unready by the server's own certificate, which clients reject once it has
// expired. Health checks seldom verify it.
func (h *handler) unready(s member.Status) string {
	if h.keyPair != nil {
		if end, file, err := h.keyPair.Ends(); err == nil && time.Now().After(end) {
			return fmt.Sprintf("the certificate in %s expired on %s", filepath.Base(file), end.Format(time.DateOnly))
		}
	}
	return Unready(s)
}

// EventLoopBlocked reports whether the node's event loop has been blocked for so long that the node
// is not ready.
func EventLoopBlocked(s member.Status) bool { return s.Turn > readinessTimeouts*s.LeaderTimeout }

func blockedReason(s member.Status) string {
	return fmt.Sprintf("the event loop has been blocked for %v; the disk may be hung", s.Turn.Round(time.Millisecond))
}

// Unready returns the reason why a node probably cannot execute commands or lacks its vote, or ""
// if it is ready.
func Unready(s member.Status) string {
	reachable := 0
	if slices.Contains(s.Members, s.Self) {
		reachable++
	}
	for _, p := range s.Peers {
		if p.Connected && slices.Contains(s.Members, p.Address) {
			reachable++
		}
	}
	switch quorum := len(s.Members)/2 + 1; {
	case s.Error != "":
		return s.Error
	case s.Removed:
		return member.ErrRemoved.Error()
	case s.Superseded:
		return "the node's vote was given to a later data directory: stop it, or start it on that one or an empty one"
	case s.Quarantined && s.Unreadable != "":
		return s.Unreadable
	case s.Quarantined:
		return member.ErrDiffers.Error()
	case !s.Joined:
		return "the node has not joined the cluster yet: " + joiningReason(s)
	case reachable < quorum && len(s.Foreign) > 0:
		return fmt.Sprintf("no quorum: the node rejects %v: %s", s.Foreign[0].Node, s.Foreign[0].Reason)
	case len(s.Peers) > 0 && reachable < quorum:
		return fmt.Sprintf("no quorum: the node reaches %d of %d members, and needs %d%s",
			reachable, len(s.Members), quorum, firstRejection(s))
	case len(s.Awaited) > 0:
		return fmt.Sprintf("the node has restarted, and waits for the votes of %v", s.Awaited)
	case s.Recovering:
		return "the node has restarted, and waits for the votes of its peers"
	case s.Leader == 0:
		return "the node knows no leader"
	case EventLoopBlocked(s):
		return blockedReason(s)
	case s.Stalled > readinessTimeouts*s.LeaderTimeout:
		return fmt.Sprintf("no progress for %v although requests or slots are pending", s.Stalled.Round(time.Millisecond))
	case s.Tolerance != nil && !s.Votes && !s.Learner:
		// A rolling restart must not go on to the next node, which the quorum may need. A status
		// without a Tolerance comes from a program's own Member.
		return "the node has no vote yet"
	}
	return ""
}

// firstRejection quotes the first peer that rejects this node's connections, for example because
// the node runs on an old copy of its data directory. It returns "" if there is none.
func firstRejection(s member.Status) string {
	for _, p := range s.Peers {
		if reason, ok := strings.CutPrefix(p.LastError, "rejected by peer: "); ok && !p.Connected {
			return fmt.Sprintf("; %v rejects it: %s", p.Address, reason)
		}
	}
	return ""
}

// joiningReason says why a node has not joined its cluster. Its advice must be safe even if the
// cluster exists but its nodes are down, or run on the wrong directories.
func joiningReason(s member.Status) string {
	unreachable := unreachablePeers(s)
	receiving := slices.ContainsFunc(s.Peers, func(p transport.Peer) bool { return p.Receiving })
	switch {
	case len(s.Peers) > 0 && len(unreachable) == len(s.Peers):
		return "it reaches no peer (" + strings.Join(unreachable, "; ") + ")"
	case len(s.Peers) > 0 && !receiving:
		return "no peer has connected to it; check its address in their configuration"
	case s.ClusterID != "":
		return "it is receiving the cluster's state"
	}
	return "it waits for a cluster with a leader; start a majority of the members on their own data directories " +
		"or, if the cluster has never existed, run 'cluster init'; " +
		"to restore a backup, run 'cluster restore' on one node instead"
}

// unreachablePeers describes each peer to which the node has no connection.
func unreachablePeers(s member.Status) (peers []string) {
	for _, p := range s.Peers {
		if !p.Connected {
			peers = append(peers, fmt.Sprintf("%v at %s: %s", p.Address, p.At, cmp.Or(p.LastError, "no response yet")))
		}
	}
	return peers
}
