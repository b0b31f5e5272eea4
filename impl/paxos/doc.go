// Package paxos implements Multi-Paxos as eight roles that handle messages and append effects.
//
// A [Node] has an ID and a set of roles. A message is delivered to every role of the node that has
// a handler for it. A handler is deterministic: it changes only the state of its own node, and
// appends its effects to an [Out]: durable writes, messages, timers and responses to clients. It
// uses no goroutine, lock, clock, random source, I/O or map order, so the same code runs in the
// simulator, the explorer, the fuzzer and a real cluster.
//
// A step is all that a node does when it starts, or when it handles one message from the network,
// one timer or one request of its driver. It is one call of [NewNode], [Node.Receive], [Node.Fire],
// [Node.Invoke], [Node.Read], [Node.AskAhead], [Node.Campaign], [Node.Remove], [Node.WriteState] or
// [Node.Compact]. Messages between the roles of one node (Invoke, Invoked, Adopted, Accepting,
// Decided) are handled within the step. All others go through the network, even to the node itself.
//
// To replicate a service, use package member, which drives a node on a real disk and network.
//
// # Reading order
//
// docs/learn/paxos.md explains the algorithm, and types.go and message.go define its vocabulary.
// Five files hold plain Multi-Paxos. Each opens with its invariants:
//
//	acceptor.go    promises and votes (phases 1b and 2b)
//	scout.go       phase 1: collects promises, and the highest vote in each slot
//	commander.go   phase 2: collects votes for one slot
//	leader.go      chooses what to propose, and says why a decision survives a change of leader
//	replica.go     proposes commands, and executes decisions in slot order
//
// On a first reading, assume a fixed membership and a log that is never discarded. Then peers is
// every node, each quorum in quorum.go is a majority of them, knowsVoters, voteCounts and hasVote
// are true, fenced is false, and lastChangeSlot is 0. You may also skip these calls:
//
//	continueCatchup, noticeGap    set timers that ask for missing decisions
//	noteProgress                  restarts the timeouts of the leader and of the route to it
//	storeDecision                 writes an executed decision to disk
//	awaitsExecution, hasRequest   keep a retried command from using up another slot
//	decidedOther                  keeps a late vote from replacing a stored decision
//
// Each extension solves one problem:
//
//	follow.go, election.go     the leader fails: heartbeats and elections
//	trial.go                   candidates preempt each other: growing timeouts
//	route.go                   the leader is out of reach: relays
//	sessions.go, requester.go  a response is lost: retries that take effect once
//	catchup.go                 a decision is lost: asking for it, and snapshot transfer
//	gap.go                     many slots have no proposal: filling them at once
//	checkpoint.go              the log grows: checkpoints, and recovery from them
//	membership.go, voters.go   nodes and disks are replaced; ballot.go keeps their ballots apart
//	seed.go, bootstrap.go      a cluster starts, and a node joins it
//	lifecycle.go               a new disk learns before it votes
//	read.go                    reads should not need a slot
//
// node.go runs a step, dispatch.go finds the running roles, and deliver.go and timers.go pass
// messages and timers to their handlers. The other files are data structures and input validation.
//
// # Driving a node
//
// A driver steps the node, one call at a time, and carries out the [Out] of each step:
//
//  1. Append the Writes to the write-ahead log, atomically, and sync it.
//  2. Only then send the Messages and Answers. Messages may be reordered, lost or duplicated.
//  3. Call [Node.Fire] for each of the Alarms when it expires, or earlier. Timers are never
//     canceled: Fire returns false and does nothing if the role that set one has stopped.
//
// A driver may write a large state in the background. When a CheckpointTimeout expires, it takes a
// [Node.Snapshot], writes its State on another goroutine, and then calls [Node.WriteState] instead
// of Fire. With [Node.Compact], it also chooses how much of the log stays.
//
// A learner that is no member gets only the decisions that it asks for. To keep it current, a
// driver may deliver to it a copy of each Decision and Active that a leader sends to itself.
//
// One fsync may cover a batch of steps. Messages and responses must then wait for the writes of all
// earlier steps too, even if their own step wrote nothing: a repeated Accepted stands for the vote
// of the first. Messages of the steps before the batch's first write, such as most Accepts, may be
// sent at once. A node's messages to itself may be handled before the sync, as long as nothing that
// results from them is sent.
//
// A node may try to lead at any time. To make it do so, for example in a leadership transfer, the
// driver calls [Node.Campaign].
//
// If [Node.Receive] rejects a message, nothing has happened, and the driver drops it. A panic means
// that an invariant is violated: the driver must stop using the node. After a crash, [NewNode]
// recovers from the log.
//
// A crash must drop the messages that the node has sent to itself. Safety does not depend on that,
// but a node that gets its own Prepare after a restart follows itself again. The next proposal then
// makes it start a ballot, so a node that kept crashing could block a healthy majority.
//
// The operator decides which node bootstraps a cluster: seed is true for that one node, until it
// has written its first Checkpointed. An empty disk does not justify it, because it may have
// replaced a lost one. A node that bootstraps again creates a second cluster, which knows nothing
// of what the first one acknowledged.
//
// A client waits for the [Answer] with its session and sequence number. [Node.Cancel] ends only
// that wait: the Replica keeps the proposal, and the command may still be executed. A client has
// one command in flight at a time. Once a later one is executed, earlier ones get no response, and
// their Requesters retry until they are canceled.
//
// The [Config] must not change between steps, and must be the same on all nodes.
//
// # Design choices
//
// A set of nodes is one machine word, so a cluster has at most 63 members. Slot 0 means no slot, so
// no code can confuse the first slot with a missing one. Tables are sorted, so map order cannot
// leak into a message or a snapshot. A table of slots ([Slots]) is a persistent data structure, so
// copies are cheap and entries never change.
//
// Time is not an input. The Replica only counts the timers that have fired since the leader's last
// sign of progress.
//
// An Acceptor rejects a ballot by sending Preempted to the Leader. The published algorithm sends a
// Promise or an Accepted with a higher ballot, which the Scout or the Commander must recognize and
// pass on. With a message of its own, a rejection cannot be counted as a vote.
//
// The roles of one node read each other's state. Otherwise the Leader would need a second copy of
// the decisions that the Replica knows. Two roles also change another role's state. The Replica
// stores decisions in the Acceptor, lets the Acceptor discard old votes at a checkpoint, and makes
// the Leader campaign. The Leader tells the Replica to wait for a command that the Leader forwards.
//
// # How the roles work together
//
// A command goes through a cluster of three like this, once N1 leads at ballot (1,N1):
//
//	Requester N2   Replica N2        Leader N1   Commander N1   Acceptors N1 N2 N3   Replicas
//	    │──Invoke────▶│                  │             │                │               │
//	    │             │──Propose(slot)──▶│             │                │               │
//	    │             │                  │───start────▶│                │               │
//	    │             │                  │             │──Accept───────▶│ write, then   │
//	    │             │                  │             │◀──Accepted─────│               │
//	    │             │                  │◀──Decided───│──Decision(slot, proposal)─────▶│
//	    │◀──Invoked───│◀───────────────────────────────────────────────── execute in slot order
//
// N1 became the leader like this:
//
//	Leader N1   Scout N1         Acceptors N1 N2 N3
//	    │──start───▶│──Prepare────────▶│ write, then
//	    │           │◀──Promise────────│
//	    │◀─Adopted──│                  │
//	    │ a Commander for every adopted slot, a no-op for every hole
//	    │──Active──▶ every Replica, each half LeaderTimeout
//
// A role's method whose last parameter is an *Out is an action of the specification:
// (*Acceptor).HandlePrepare is AcceptorHandlePrepare in spec/MultiPaxos.tla. The exception is
// HandleStalled, which only decides when an election begins. Helpers take the *Out first.
//
// The roles and messages follow "Clustering by Consensus" (Mitchell, in 500 Lines or Less), itself
// after "Paxos Made Moderately Complex" (van Renesse and Altinbuken, 2015). The page
// docs/learn/published-design.md lists the deviations.
package paxos
