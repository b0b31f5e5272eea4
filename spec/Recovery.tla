------------------------------ MODULE Recovery ------------------------------
(***************************************************************************)
(* How node n starts from its disk d and its Acceptor a. A crash loses all *)
(* else.                                                                   *)
(*                                                                         *)
(* To the other nodes, a restart must look like a pause. So the Acceptor   *)
(* keeps its promise and its votes, and the Leader never uses a ballot     *)
(* again.                                                                  *)
(***************************************************************************)
EXTENDS LifeCycle

\* The checkpoint of disk d records its vote. No step depends on that; users' models may.
IsVoter(n, d) == HadVote(d.state.voters, n, d.disk)

StartedReplica(d, a) ==
    ReplicaRestore([slot |-> 0, nextSlot |-> 1, proposals |-> Empty, decisions |-> Empty, first |-> 0,
                    sessions |-> Empty, voters |-> Empty, machine |-> <<>>,
                    leader |-> IF ~Follow \/ a.ballotNum = NullBallot THEN Lowest(FirstMembers)
                               ELSE a.ballotNum.leader,
                    checkpoint |-> 0, reading |-> 0, told |-> Empty], d.slot, d.state)

\* The decisions that a log records: those that it retains below the checkpoint in slot, and those
\* executed since.
AcceptorDecisions(a, slot) == [s \in {s \in DOMAIN a.accepted : s < Max(slot, a.decided)} |-> a.accepted[s].proposal]

\* A restart is no reason to campaign. A node that follows itself starts a ballot for any proposal, so
\* a former leader or candidate follows a peer instead, if it has one.
ReplicaResign(x, d) ==
    IF x.replica.leader = x.self /\ d.scouted # NullBallot
    THEN ReplicaFollow(x, NextPeer(Peers(x) \cup {x.self}, x.self, x.self))
    ELSE x

\* Starts the roles of a node that has joined. It begins as a learner, and replays the decisions
\* since its checkpoint, which leaves its log as it is. They tell whether its disk has a vote.
NodePlay(x, d, a) ==
    LET log == IF a = None THEN d.log ELSE a
        r == [StartedReplica(d, log) EXCEPT !.first = log.first,
                                            !.decisions = AcceptorDecisions(log, d.slot),
                                            !.nextSlot = Max(@, log.decided)]
        replayed == ReplicaExecuteAll([x EXCEPT !.replica = r, !.disk.log = log])
        start(y) == NodePromote(ReplicaResign(y, d))
    IN  Once(start, [replayed EXCEPT !.disk.log = log])

\* An empty disk.
FormattedAcceptor == [ballotNum |-> NullBallot, accepted |-> Empty, first |-> 1, decided |-> 0]
FormattedDisk(d) ==
    [disk |-> d, scouted |-> NullBallot, log |-> None, slot |-> 0,
     state |-> [machine |-> <<>>, sessions |-> Empty, voters |-> Empty]]

\* A node that plays no role.
StoppedNode(n, d) ==
    [self |-> n, acceptor |-> None, replica |-> None, leader |-> None, scout |-> None, commanders |-> Empty,
     requester |-> {}, bootstrap |-> None, seed |-> None, disk |-> d, batch |-> LongestAnswer, out |-> {},
     answers |-> {}]
=============================================================================
