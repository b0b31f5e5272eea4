----------------------------- MODULE LifeCycle ------------------------------
(***************************************************************************)
(* The life cycle of a disk: lifecycle.go.                                 *)
(*                                                                         *)
(*     empty -> learner -> voter -> removed or superseded                  *)
(*                                                                         *)
(* A Welcome makes an empty node a learner, which executes decisions and   *)
(* stores them in disk.log. The log decides every later change. When it    *)
(* gives the disk a vote, an Acceptor takes over disk.log. That needs no   *)
(* write, so the new voter can serve in a quorum at once.                  *)
(***************************************************************************)
EXTENDS Checkpoints

\* The stages, in the order in which a disk reaches them. It may skip some.
StageEmpty      == 0
StageLearner    == 1
StageVoter      == 2
StageRemoved    == 3
StageSuperseded == 4

\* The stage of disk d of member n, given the voters that result from the slots below slot.
DiskStage(voters, n, d, slot) ==
    IF ~HadVote(voters, n, d) THEN StageLearner
    ELSE IF LatestDisk(voters, n) # d THEN StageSuperseded
    ELSE IF n \notin MembersFrom(voters, slot) THEN StageRemoved
    ELSE StageVoter

NodeStage(x) ==
    IF x.replica = None THEN StageEmpty ELSE DiskStage(x.replica.voters, x.self, x.disk.disk, x.replica.slot)

\* A learner requests the vote for its disk.
ReplicaAskVote(x) ==
    IF x.acceptor = None
    THEN ReplicaRequest(x, VoterProposal(x.self, x.disk.disk, TurnOf(x.replica.voters, x.self)))
    ELSE x

\* Starts above the last ballot that it used, because it has forgotten what it proposed in that one.
StartedLeader(n, d) ==
    [ballotNum |-> NextBallot(d.state.voters, n, d.disk, d.scouted.n), active |-> FALSE, proposals |-> Empty]

\* Starts the roles of a voter, if the log has given the vote to a learner's disk. Any other disk
\* lacks the member's promises. The checkpoint may predate the vote, so the Leader takes its ballot
\* from the Replica's voters.
NodePromote(x) ==
    IF x.acceptor # None \/ ~HadVote(x.replica.voters, x.self, x.disk.disk) THEN x
    ELSE [x EXCEPT !.acceptor = x.disk.log,
                   !.disk.log = None,
                   !.leader = StartedLeader(x.self, [x.disk EXCEPT !.state.voters = x.replica.voters])]
=============================================================================
