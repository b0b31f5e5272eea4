----------------------------- MODULE Following ------------------------------
(***************************************************************************)
(* Which node a Replica believes to be the leader, and so sends its        *)
(* proposals to. A wrong belief only costs time: safety depends on ballots *)
(* alone.                                                                  *)
(***************************************************************************)
EXTENDS Ballots

ReplicaFollow(x, node) == IF Follow THEN [x EXCEPT !.replica.leader = node] ELSE x

\* Follows its own node's Leader, which has just completed phase 1.
ReplicaHandleAdopted(x, m) == ReplicaFollow(x, x.self)

\* Follows the owner of a ballot that was promised here, or that preempted this node's Leader.
ReplicaHandleAccepting(x, m) == ReplicaFollow(x, m.leader)

\* Handles a heartbeat: follows its sender unless a higher ballot was promised here, and learns how
\* many slots the sender has executed.
ReplicaHandleActive(x, m) ==
    LET y == [x EXCEPT !.replica.nextSlot = Max(@, m.slot)] IN
    IF x.acceptor # None /\ Less(m.ballotNum, x.acceptor.ballotNum) THEN y ELSE ReplicaFollow(y, m.from)

\* The nodes that take x for a member, and so send it Stalled while they have no leader.
StalledSenders(x) == {a \in Nodes : replica[a] # None /\ x.self \in Peers(Node(a))}

\* Follows the next node, and expects a decision from it. All known members may have been removed,
\* and one that joined meanwhile may need this node for an election.
ReplicaFollowNext(x) ==
    LET known == {a \in Nodes : a \in Contacts \/ a \in Peers(x) \cup StalledSenders(x)} IN
    [ReplicaFollow(x, NextPeer(known, x.self, x.replica.leader)) EXCEPT !.replica.nextSlot = Max(@, x.replica.slot + 1)]
=============================================================================
