package member

import (
	"errors"
	"fmt"

	"multipaxos/impl/internal/member/base"
)

// Errors of commands and queries.
var (
	// ErrUnknown means that the request may have taken effect, or still may. After an error that
	// does not wrap ErrUnknown, it has had no effect and never will.
	ErrUnknown = base.ErrUnknown
	// ErrBusy means that the member has reached its limit of pending requests, in number or in
	// bytes. The request had no effect, and can be retried later or at another member.
	ErrBusy = base.ErrBusy
	// ErrTooLarge means that the command exceeds MaxCommand bytes.
	ErrTooLarge = fmt.Errorf("command exceeds the limit of %d bytes", MaxCommand)
	// ErrReservedPrefix means that the state machine is wrapped by package fence or named, and that
	// the command begins like one of that package's own.
	ErrReservedPrefix = errors.New("the command begins with a prefix that is reserved for package fence or named")
	// ErrPanicked means that the command made the state machine panic. It comes with ErrUnknown,
	// because the command may have changed part of the state.
	ErrPanicked = base.ErrPanicked
	// ErrNoReader is returned by Read and ReadWithin if the state machine is not a paxos.Reader.
	ErrNoReader = base.ErrNoReader
)

// Errors of sessions; see [Member.Execute].
var (
	// ErrForgotten means that the cluster does not know the command's session, or has evicted the
	// response to this command. It comes with ErrUnknown: the command is not executed from now on,
	// but may have been, even by this call. An unknown session has expired, was never opened, or
	// predates a restore.
	ErrForgotten = base.ErrForgotten
	// ErrReservedSession means that the command has a kind or a session that only members may use.
	ErrReservedSession = errors.New("the session is reserved for members")
	// ErrKeyReused means that the session has executed a different command under the same number.
	ErrKeyReused = base.ErrKeyReused
	// ErrWithdrawn means that a later command of the session has withdrawn this one. It comes with
	// ErrUnknown.
	ErrWithdrawn = base.ErrWithdrawn
)

// Errors of a member that serves no requests. Another member may.
var (
	// ErrClosed means that the member has been closed.
	ErrClosed = errors.New("the member is closed")
	// ErrDisk means that the member stopped because a write failed, or its Store. It must be
	// restarted. Start returns it for a Store that is damaged, outdated or another node's, and
	// Close for a damaged data directory.
	ErrDisk = base.ErrDisk
	// ErrRemoved means that this member has been removed from the cluster, or that its data
	// directory is superseded.
	ErrRemoved = base.ErrRemoved
	// ErrDiffers means that this member is quarantined, because its state differs from that of the
	// other replicas, or cannot be read. See Status.Quarantined and Status.Unreadable.
	ErrDiffers = errors.New("this member's state differs from the other replicas: ask another member")
)

var errSuperseded = fmt.Errorf("%w (its vote was given to a later data directory)", ErrRemoved)

// Errors of [Member.Bootstrap].
var (
	// ErrClusterExists means that the cluster already exists. A member with Options.Bootstrap stops
	// with it. The data directory can be used to join.
	ErrClusterExists = base.ErrClusterExists
	// ErrNoResponse means that Bootstrap has done nothing, because some nodes did not respond.
	ErrNoResponse = base.ErrNoResponse
)

// Errors of membership changes and upgrades.
var (
	// ErrNoMember means that the given node is not a member.
	ErrNoMember = base.ErrNoMember
	// ErrLastMember is returned by an attempt to remove the only member.
	ErrLastMember = base.ErrLastMember
	// ErrFewVotes means that a removal was rejected because no majority of the remaining members
	// is running and has a vote, so the cluster would stop, or because most of them are
	// quarantined.
	ErrFewVotes = base.ErrFewVotes
	// ErrNoUpgrade means that no later version of the state machine is supported by all members.
	ErrNoUpgrade = base.ErrNoUpgrade
)

// Errors of [Member.TransferLeadership] and [Member.WhileLeading].
var (
	// ErrNoSuccessor means that the target, or any other member, cannot be asked to lead.
	ErrNoSuccessor = base.ErrNoSuccessor
	// ErrNotYet means that the call ended before the target became the leader. It still may.
	ErrNotYet = errors.New("leadership transfer has not completed")
	// ErrLeadershipLost is the cause with which WhileLeading cancels its task's context when the
	// member stops leading.
	ErrLeadershipLost = errors.New("this member is no longer the leader")
)
