package base

import (
	"errors"
	"fmt"
	"strings"

	"multipaxos/impl/paxos"
)

// These are the errors that components return to the application. Package member exports each under
// the same name, and documents it.
var (
	ErrUnknown   = errors.New("outcome unknown: the request may have taken effect")
	ErrDisk      = errors.New("the member's disk failed")
	ErrBusy      = errors.New("too many requests are pending at this member: retry later")
	ErrForgotten = errors.New("the session is unknown or has expired, or its response is no longer cached")
	ErrKeyReused = errors.New("the session has used this sequence number for a different command")
	ErrPanicked  = errors.New(strings.TrimPrefix(paxos.MachineFailed, "error "))
	ErrWithdrawn = errors.New("a later command of the session has withdrawn this one")
	ErrNoReader  = errors.New("state machine does not implement paxos.Reader")

	ErrClusterExists = errors.New("cannot bootstrap")
	ErrNoResponse    = errors.New("cannot bootstrap before all configured nodes have responded")
	ErrRemoved       = errors.New("this member was removed from the cluster: ask another one")
	ErrNoMember      = errors.New("no such member")
	ErrLastMember    = errors.New("cannot remove the last member")
	ErrFewVotes      = errors.New("the remaining members would have no quorum")
	ErrNoSuccessor   = errors.New("no member is available to take over leadership")
	ErrNoUpgrade     = errors.New("no later version that all members support")
)

// OutcomeUnknown marks an error after which the request may still take effect.
func OutcomeUnknown(cause error) error { return fmt.Errorf("%w: %w", ErrUnknown, cause) }

// BrokenInvariant returns the error with which a bug or corrupt memory stops a member.
func BrokenInvariant(format string, args ...any) error {
	return fmt.Errorf("internal error: broken invariant: %.400s", fmt.Sprintf(format, args...))
}

// NotAMember returns the ErrNoMember for a node that is not among the members.
func NotAMember(a paxos.NodeID, members paxos.Addresses) error {
	return fmt.Errorf("%w: %v is not one of %v", ErrNoMember, a, members)
}
