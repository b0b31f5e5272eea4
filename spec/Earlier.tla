------------------------------- MODULE Earlier -------------------------------
(***************************************************************************)
(* The leader election rules of trace versions 1 and 2. Each operator      *)
(* EarlierX overrides X of MultiPaxos when checker/tracetlc validates such *)
(* a trace.                                                                *)
(***************************************************************************)
EXTENDS MultiPaxos

\* Drops a proposal whose slot is decided or taken, and always tries to lead.
EarlierLeaderHandlePropose(x, m) ==
    LET put == [x EXCEPT !.leader.proposals = Put(@, m.slot, m.proposal)]
        took == IF m.slot \in DOMAIN x.leader.proposals THEN x
                ELSE IF x.leader.active THEN LeaderCommand(put, m.slot, m.proposal)
                ELSE put
    IN  IF ReplicaDecided(x, m.slot) THEN x ELSE LeaderScout(took)

\* The Replica keeps following the same node.
EarlierLeaderHandlePreempted(x, m) ==
    IF Less(x.leader.ballotNum, m.preemptedBy)
    THEN [x EXCEPT !.leader = [ballotNum |-> [n |-> m.preemptedBy.n + 1, leader |-> x.self], active |-> FALSE,
                               proposals |-> Empty],
                   !.scout = None,
                   !.commanders = Empty]
    ELSE x

\* Active had no ballot. Such a trace is given this one, because all messages of a type have the
\* same fields.
EarlierLeaderSendActive(x) ==
    SendAll(x, {[type |-> "Active", from |-> x.self, to |-> a, ballotNum |-> [n |-> 1, leader |-> x.self],
                 slot |-> x.replica.slot] : a \in Nodes})

EarlierReplicaHandleActive(x, m) == [ReplicaFollow(x, m.from) EXCEPT !.replica.nextSlot = Max(@, m.slot)]
EarlierLeaderHandleActive(x, m) == x
EarlierReplicaFollowNext(x) == ReplicaFollow(x, NextOf(Nodes, x.replica.leader))
=============================================================================
