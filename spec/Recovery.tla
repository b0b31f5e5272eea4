------------------------------ MODULE Recovery ------------------------------
(***************************************************************************)
(* How node n starts from its disk d and its Acceptor a. A crash loses all *)
(* else.                                                                   *)
(*                                                                         *)
(* To the other nodes, a restart must look like a pause. So the Acceptor   *)
(* keeps its promise and its votes, and the Leader never uses a ballot     *)
(* again.                                                                  *)
(***************************************************************************)
EXTENDS Checkpoints

\* A node votes only with a disk that was given its vote: any other disk lacks its promises.
IsVoter(n, d) == HadVote(d.state.voters, n, d.disk)

StartedReplica(d, a) ==
    ReplicaRestore([slot |-> 0, nextSlot |-> 1, proposals |-> Empty, decisions |-> Empty, first |-> 0,
                    sessions |-> Empty, voters |-> Empty, machine |-> <<>>,
                    leader |-> IF ~Follow \/ a = None \/ a.ballotNum = NullBallot THEN Lowest(FirstMembers)
                               ELSE a.ballotNum.leader,
                    checkpoint |-> 0, reading |-> 0, told |-> Empty], d.slot, d.state)

\* Starts above the last ballot that it used, because it has forgotten what it proposed in that one.
StartedLeader(n, d) ==
    [ballotNum |-> NextBallot(d.state.voters, n, d.disk, d.scouted.n), active |-> FALSE, proposals |-> Empty]

\* The decisions from slot on that the disk records.
AcceptorDecisions(a, slot) == [s \in {s \in DOMAIN a.accepted : slot <= s /\ s < a.decided} |-> a.accepted[s].proposal]

\* Starts the roles of a node that has joined, and replays the decisions stored since its
\* checkpoint. A node without a vote runs only a Replica.
NodePlay(x, d, a) ==
    LET r == StartedReplica(d, a) IN
    IF ~IsVoter(x.self, d) THEN [x EXCEPT !.replica = r]
    ELSE ReplicaExecuteAll([x EXCEPT !.acceptor = a,
                                     !.leader = StartedLeader(x.self, d),
                                     !.replica = [r EXCEPT !.decisions = AcceptorDecisions(a, d.slot),
                                                           !.nextSlot = Max(@, a.decided)]])

\* An empty disk.
FormattedAcceptor == [ballotNum |-> NullBallot, accepted |-> Empty, first |-> 1, decided |-> 0]
FormattedDisk(d) ==
    [disk |-> d, scouted |-> NullBallot, slot |-> 0, state |-> [machine |-> <<>>, sessions |-> Empty, voters |-> Empty]]

\* A node that plays no role.
StoppedNode(n, d) ==
    [self |-> n, acceptor |-> None, replica |-> None, leader |-> None, scout |-> None, commanders |-> Empty,
     requester |-> {}, bootstrap |-> None, seed |-> None, disk |-> d, batch |-> LongestAnswer, out |-> {},
     answers |-> {}]
=============================================================================
