------------------------------ MODULE Ballots -------------------------------
(***************************************************************************)
(* Ballots, and which disk may use which: ballot.go.                       *)
(*                                                                         *)
(* No two proposers may share a ballot, or it could have two values in one *)
(* slot. The field leader separates the members, and the number n          *)
(* separates the disks of one member: a new disk does not know which       *)
(* ballots an earlier one used, and the earlier one may return.            *)
(***************************************************************************)
EXTENDS Voters

\* Lower than every ballot that a leader uses.
NullBallot == [n |-> 0, leader |-> Nobody]

Less(b, c) == b.n < c.n \/ (b.n = c.n /\ b.leader < c.leader)

\* The number of disks that had the vote of member n before disk d.
Incarnation(voters, n, d) ==
    LET votes == VotesOf(voters, n) IN
    Cardinality({i \in DOMAIN votes : votes[i].disk # 0 /\ \A j \in 1 .. i : votes[j].disk # d})

\* The incarnation that owns a ballot number: 0 owns 1, 2, ..., 10000, 20000, ...; 1 owns 10001,
\* 20001, ...
BallotStride == 10000
BallotOwner(number) == IF number < BallotStride THEN 0 ELSE number % BallotStride

\* The lowest ballot of disk d of member n with a number above `after`.
NextBallot(voters, n, d, after) ==
    LET k == Incarnation(voters, n, d)
        own == Max(after \div BallotStride, 1) * BallotStride + k
    IN  [n |-> IF k = 0 /\ after + 1 < BallotStride THEN after + 1 ELSE IF own > after THEN own ELSE own + BallotStride,
         leader |-> n]

\* The Leader's next ballot with a number above `after`.
LeaderNextBallot(x, after) == NextBallot(x.replica.voters, x.self, x.disk.disk, after)

\* The disk never leads again: the log has given its member's vote to a later disk, or no ballot
\* numbers are left for it.
LeaderFenced(x) ==
    \/ LatestDisk(x.replica.voters, x.self) # x.disk.disk
    \/ Incarnation(x.replica.voters, x.self, x.disk.disk) >= BallotStride
=============================================================================
