----------------------------- MODULE Following ------------------------------
(***************************************************************************)
(* Where a Replica sends its proposals: replica.leader. That is the node   *)
(* that it believes to lead or, if it cannot reach that one, a node that   *)
(* may forward them. A wrong choice only costs time: safety depends on     *)
(* ballots alone.                                                          *)
(***************************************************************************)
EXTENDS Ballots

ReplicaFollow(x, node) == IF Follow THEN [x EXCEPT !.replica.leader = node] ELSE x

\* Follows its own node's Leader, which has just completed phase 1.
ReplicaHandleAdopted(x, m) == ReplicaFollow(x, x.self)

\* The node leads as far as it knows: it is active, and has promised no higher ballot.
LeaderLeads(x) == x.leader.active /\ ~Less(x.leader.ballotNum, x.acceptor.ballotNum)

\* Returns to its own node's Leader, which has just shown that it has a quorum.
ReplicaHandleDecided(x, m) == IF LeaderLeads(x) THEN ReplicaFollow(x, x.self) ELSE x

\* Follows the owner of a ballot that was promised here, or that preempted this node's Leader.
ReplicaHandleAccepting(x, m) == ReplicaFollow(x, m.leader)

\* Handles a heartbeat: follows its sender unless a higher ballot was promised here, and learns how
\* many slots the sender has executed.
ReplicaHandleActive(x, m) ==
    LET y == [x EXCEPT !.replica.nextSlot = Max(@, m.slot)] IN
    IF x.acceptor # None /\ Less(m.ballotNum, x.acceptor.ballotNum) THEN y ELSE ReplicaFollow(y, m.from)

\* A relay waits for the slots below a proposal: its sender needs them, and may not reach the leader.
ReplicaAwaitBelow(x, slot) == [x EXCEPT !.replica.nextSlot = Max(@, slot)]

\* The node has a Replica that lacks a decision.
ReplicaWaits(x) == x.replica # None /\ x.replica.slot < x.replica.nextSlot

\* A heartbeat shows that the leader reaches this node, but not that this node reaches the leader.
\* So a Replica that has waited for that leader in vain keeps the route that it had in x. y is the
\* node after the heartbeat.
ReplicaKeepRoute(x, y) == ReplicaFollow(y, x.replica.leader)

\* The nodes that take x for a member, and so send it Stalled while they have no leader.
StalledSenders(x) == {a \in Nodes : replica[a] # None /\ x.self \in Peers(Node(a))}

\* Follows the next node, and expects a decision from it. All known members may have been removed,
\* and one that joined meanwhile may need this node for an election.
ReplicaFollowNext(x) ==
    LET known == {a \in Nodes : a \in Contacts \/ a \in Peers(x) \cup StalledSenders(x)} IN
    [ReplicaFollow(x, NextPeer(known, x.self, x.replica.leader)) EXCEPT !.replica.nextSlot = Max(@, x.replica.slot + 1)]
=============================================================================
