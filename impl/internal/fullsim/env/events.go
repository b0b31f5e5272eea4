package env

import (
	"log/slog"

	"multipaxos/impl/internal/member/peermsg"
	"multipaxos/impl/paxos"
)

// Events are what the environment reports. Subscribers run at once, in the order in which they
// subscribed, and must not wait.
type Events struct {
	NewCluster Signal
	Tick       Signal         // after Sampled
	Sampled    Event[*Server] // periodically, for each member that has joined
	Panicked   Event[string]  // a goroutine has, with this reason and stack
	Livelock   Event[string]  // virtual time has stopped

	// The life of a process.
	Started  Event[*Server] // Start has succeeded; Disk.Synced is still that of the last process
	Failed   Event[*Server] // the member has stopped by itself
	Closed   Event[Closing]
	Released Event[*Server] // the member is closed or has failed to start, and its goroutines have had time to end
	Exited   Event[*Server] // with an ExitReason
	Warned   Event[Warning]

	// The event loop. Strangers report only StrangerTurn.
	TurnBegan    Event[*Server]
	Stepped      Event[*Server] // the protocol has taken a step
	TurnEnded    Event[*Server]
	StrangerTurn Event[*Server]

	Sent     Event[Frame] // whether or not it will arrive
	Synced   Event[*Disk] // an fsync of the write-ahead log has ended
	Reported Event[*Disk] // Disk.Reported has risen

	FileOperation Event[*FileOperation] // before it has any effect
	FileFailed    Event[*Server]        // the running operation is to return an injected error

	CallBegan   Event[*Call]
	Submitted   Event[string] // the input of a call
	CallBlocked Event[*Call]
	CallEnded   Event[*Call]

	// State machines.
	MachineCalled   Event[MachineCall] // before the call has any effect
	MachinePanicked Event[MachineCall] // in Apply
	InnerReturned   Event[MachineCall] // the user's state machine has
	ForkReused      Signal             // the function that Fork returned is called again
	Serializing     Event[*Machine]    // a pass over a forked or frozen state begins
	ViewUsed        Event[*View]
	Executed        Event[*State]
	Restoring       Event[*Server] // a running member begins to restore a peer's snapshot

	// Stores. Their calls are those of state machines.
	StoreOpened  Event[*Store]
	Committing   Event[Commit]    // before the commit has any effect
	StoreRemoved Event[*StoreDir] // before the removal has any effect
}

// An Event is a list of subscribers.
type Event[T any] []func(T)

// Do subscribes functions.
func (e *Event[T]) Do(f ...func(T)) { *e = append(*e, f...) }

func (e Event[T]) emit(value T) {
	for _, f := range e {
		f(value)
	}
}

// A Signal is an event without a value.
type Signal []func()

// Do subscribes functions.
func (s *Signal) Do(f ...func()) { *s = append(*s, f...) }

func (s Signal) emit() {
	for _, f := range s {
		f()
	}
}

// A Closing has the results of closing a member.
type Closing struct {
	*Server
	Before        error   // Member.Err before Close
	First, Second error   // the results of two calls of Close
	Late          []error // the results of other calls after the first
}

// A Warning is a log record of that level or above.
type Warning struct {
	*Server
	slog.Record
}

// A Frame is what a server sends. It is valid only during the event.
type Frame struct {
	From  *Server
	To    paxos.Address
	Bytes []byte
	Bulk  bool
	Parts []peermsg.Part
	Err   error // why the parts cannot be decoded
}

// A MachineCall is a call to a method of a state machine.
type MachineCall struct {
	*Machine
	Method string
	Input  string // the argument of Apply, Read or Restore
	Output string
}

// A Commit is a call of Commit on the machine's store.
type Commit struct {
	*Machine
	Slot paxos.Slot // of its mark
}
