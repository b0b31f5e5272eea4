------------------------------- MODULE State --------------------------------
(***************************************************************************)
(* The constants and variables of MultiPaxos, and how a step changes them. *)
(*                                                                         *)
(* A handler maps the record of its node, x, to the node's next record.    *)
(* x.out collects the messages that it sends, so handlers compose. One     *)
(* step delivers one message to all roles of a node, or fires one timer.   *)
(* Messages within a node (Invoke, Invoked, Adopted, Decided, Accepting)   *)
(* are calls inside the step. Go queues them until the end of the step,    *)
(* which is equivalent: the rest of the step does not touch their          *)
(* receiver.                                                               *)
(*                                                                         *)
(* Abstractions:                                                           *)
(* - Time. A timer may fire whenever its role exists. A message may arrive *)
(*   at any later time, repeatedly, or never.                              *)
(* - Stalled messages and the failure detector only determine when         *)
(*   FollowNext and Campaign act. Here both may fire at any time.          *)
(* - The believed leader, unless Follow. A Propose then goes to all        *)
(*   Candidates, and each tries to lead.                                   *)
(* - Active messages, unless Heartbeats. They only change the believed     *)
(*   leader and NextSlot, and depose lower ballots.                        *)
(* - Proposal.Input and Session.Output affect no decision. A command is    *)
(*   its client and sequence number, and the state machine is the sequence *)
(*   of executed commands.                                                 *)
(* - Session.ClientID is the key of its session.                           *)
(* - The first disk of node n has ID n. Later disks have fresh IDs.        *)
(* - Node.refuse rejects no message that a role here sends.                *)
(* - A crash and the restart after it are one step. A node that is down    *)
(*   for longer is one that receives no message.                           *)
(*                                                                         *)
(* Methods of impl/paxos without an operator; a test reads these lines:    *)
(***************************************************************************)
\* Unmodelled: ReplicaHandleStalled - it only decides when ReplicaCampaign fires
\* Unmodelled: NodeFire - each timer is an action of its own, named Fire and the method it calls

EXTENDS Tables

CONSTANTS
    Nodes,           \* the node IDs 1, 2, ...; 1 is N1
    Commands,        \* what clients may submit: records with clientID and seq
    Callers,         \* the nodes that clients and operators use
    None,            \* a model value: a role that a node does not play

    \* As in paxos.Config.
    FirstMembers,    \* the initial members
    Alpha,           \* a membership change takes effect this many slots after its own
    CheckpointEvery, \* the least number of slots between two checkpoints
    Window,          \* how many slots before a checkpoint a node keeps
    MaxSessions,     \* the least number of sessions that a Replica keeps

    \* Features. A model switches some off to stay small.
    Founder,         \* the node that bootstraps the cluster; 0: it exists already
    Removable,       \* the members that an operator may remove
    Reads,           \* the read IDs of each node; {}: no reads
    Follow,          \* whether a Replica tracks the leader; if not, it sends each Propose to all Candidates
    Candidates,
    Heartbeats,      \* whether a leader sends Active
    AnyPeer,         \* whether a node may turn to any other node, or only to the next one in order
    BatchSizes,      \* how many slots a catch-up response may cover; in Go, their size decides

    \* Faults.
    MaxCrashes,      \* the total number of restarts
    MaxDisks,        \* the number of disks per node; above 1, a node may restart on an empty disk
    DisksReturn      \* whether a node may restart on one of its earlier disks

\* What a driver may choose. A model overrides these definitions to explore more choices.
Learners == {}      \* the nodes that may defer asking for a vote, and get copies of a leader's messages
Windows == {Window} \* how many slots before a periodic checkpoint a node may keep
Contacts == Nodes   \* the nodes that every node knows from its configuration

\* Each of the first ten is a function of the node. A role that a node does not play is None.
VARIABLES
    acceptor,   \* ballotNum, accepted (slot -> vote), first, decided. All of it is durable.
                \* Below the slot `decided`, accepted holds decisions in place of votes
    replica,    \* slot, nextSlot, proposals, decisions, first, sessions, voters, machine, leader, checkpoint,
                \* reading, told (node -> slot, disk)
    leader,     \* ballotNum, active, proposals (slot -> proposal)
    scout,      \* ballotNum, promised, acceptedProposals (slot -> vote)
    commanders, \* slot -> ballotNum, slot, proposal, accepted
    requester,  \* the commands that wait for a response
    bootstrap,  \* peer, decisions
    seed,       \* disks (node -> disk)
    disk,       \* the rest of the durable state: disk (its ID), scouted, and the checkpoint (slot, state).
                \* slot is 0 before the first Welcome. log is None, except that a learner keeps its
                \* decisions there, in the form of an acceptor
    shelved,    \* the node's other disks, if DisksReturn: ID -> disk, acceptor
    msgs,       \* every message ever sent
    answers,    \* every response ever given to a client
    crashes     \* the number of restarts so far

vars == <<acceptor, replica, leader, scout, commanders, requester, bootstrap, seed, disk, shelved, msgs, answers,
          crashes>>

ASSUME /\ Founder \in Nodes \cup {0} /\ FirstMembers \subseteq Nodes
       /\ Alpha >= 1 /\ MaxSessions >= 1 /\ MaxDisks >= 1

-----------------------------------------------------------------------------
(* Proposals                                                               *)

Nobody == 0

\* Fills a slot that no command needs, because execution cannot skip a slot.
NoopProposal == [caller |-> Nobody, clientID |-> 0, seq |-> 0, disk |-> 0]

\* Command c, submitted at node n, which will respond to the client.
CommandProposal(n, c) == [caller |-> n, clientID |-> c.clientID, seq |-> c.seq, disk |-> 0]

\* Gives node n's vote to disk d, or removes n from the cluster if d is 0. `turn` is the number of
\* earlier changes to n's vote, so a late or repeated proposal has no effect.
VoterProposal(n, d, turn) == [caller |-> n, clientID |-> 0, seq |-> turn, disk |-> d]

-----------------------------------------------------------------------------
(* A node: what its handlers read and write, and what they send            *)

\* How many slots a catch-up response covers where no step chooses: CatchupBatch in Go.
LongestAnswer == 64

Node(n) == [self |-> n, acceptor |-> acceptor[n], replica |-> replica[n], leader |-> leader[n], scout |-> scout[n],
            commanders |-> commanders[n], requester |-> requester[n], bootstrap |-> bootstrap[n], seed |-> seed[n],
            disk |-> disk[n], batch |-> LongestAnswer, out |-> {}, answers |-> {}]

Send(x, m) == [x EXCEPT !.out = @ \cup {m}]
SendAll(x, ms) == [x EXCEPT !.out = @ \cup ms]

\* The messages that stay in the network: all of them. Models override this to reduce the state
\* space; see Reduction.tla.
Kept(ms) == ms

\* Node n becomes x. (x is bound by \E so that TLC computes it once.)
Become(n, node) ==
    \E x \in {node} :
        /\ acceptor' = [acceptor EXCEPT ![n] = x.acceptor]
        /\ replica' = [replica EXCEPT ![n] = x.replica]
        /\ leader' = [leader EXCEPT ![n] = x.leader]
        /\ scout' = [scout EXCEPT ![n] = x.scout]
        /\ commanders' = [commanders EXCEPT ![n] = x.commanders]
        /\ requester' = [requester EXCEPT ![n] = x.requester]
        /\ bootstrap' = [bootstrap EXCEPT ![n] = x.bootstrap]
        /\ seed' = [seed EXCEPT ![n] = x.seed]
        /\ disk' = [disk EXCEPT ![n] = x.disk]
        /\ answers' = answers \cup x.answers
        /\ msgs' = Kept(msgs \cup x.out)

Step(n, node) == UNCHANGED <<shelved, crashes>> /\ Become(n, node)

\* The other disks of node n, once it runs on disk d.
Shelve(n, d) == Take(Put(shelved[n], disk[n].disk, [disk |-> disk[n], acceptor |-> acceptor[n]]), d)

Restart(n, node) ==
    /\ crashes' = crashes + 1
    /\ shelved' = IF DisksReturn THEN [shelved EXCEPT ![n] = Shelve(n, node.disk.disk)] ELSE shelved
    /\ Become(n, node)
=============================================================================
