------------------------------ MODULE Reduction ------------------------------
(***************************************************************************)
(* A state-space reduction for TLC. It is no part of the protocol. A model *)
(* switches it on with `Kept <- Useful`.                                   *)
(*                                                                         *)
(* It drops messages that can have no more effect, and merges messages     *)
(* with equal effects, so that states with the same future become one      *)
(* state. The roles reach the same states with and without it: compare the *)
(* models learnfull and learnreduced, and joinedfull and joined. In models *)
(* with checkpoints MayWelcome must hold. For AskAhead, see ToldCounts.    *)
(*                                                                         *)
(* It relies on BallotsNeverFall, OneLeaderPerBallot and                   *)
(* OneValuePerBallot. Nothing is lost up to the first violation of one of  *)
(* them, so TLC finds that violation.                                      *)
(***************************************************************************)
EXTENDS MultiPaxos

\* The order of ballots, stated again. If the reduction used Less, a mistake there would make it drop
\* the very messages that show the mistake.
BallotPrecedes(b, c) == b.n < c.n \/ (b.n = c.n /\ b.leader < c.leader)

MayCrash == crashes' < MaxCrashes

\* Nodes that start with an empty disk begin from a snapshot, so they may respond to any Prepare or
\* Accept with a Welcome.
MayWelcome == Founder # Nobody \/ MaxDisks > 1

\* A lower bound for the ballots of node n on its present disk.
LowestBallot(n) ==
    LET restarted == [n |-> disk'[n].scouted.n + 1, leader |-> n] IN
    IF leader'[n] = None \/ (MayCrash /\ BallotPrecedes(restarted, leader'[n].ballotNum)) THEN restarted
    ELSE leader'[n].ballotNum

\* A Scout waits for this Promise. No ballot is scouted twice, so no later Scout will.
PromiseCounts(m) ==
    /\ scout'[m.to] # None
    /\ scout'[m.to].ballotNum = m.ballotNum
    /\ m.from \notin scout'[m.to].promised

\* A Commander waits for this Accepted.
AcceptedCounts(m) ==
    /\ m.slot \in DOMAIN commanders'[m.to]
    /\ commanders'[m.to][m.slot].ballotNum = m.ballotNum
    /\ m.from \notin commanders'[m.to][m.slot].accepted

\* The Acceptor can still promise, or send another Promise that counts. (a is bound by \E so that TLC computes it once.)
PrepareCounts(m, ms) == \E a \in {acceptor'[m.to]} :
    LET promise == [type |-> "Promise", from |-> m.to, to |-> m.from, ballotNum |-> m.ballotNum,
                    disk |-> disk'[m.to].disk, acceptedProposals |-> From(a.accepted, m.slot)]
    IN  \/ a = None
        \/ BallotPrecedes(a.ballotNum, m.ballotNum)
        \/ a.ballotNum = m.ballotNum /\ promise \notin ms /\ PromiseCounts(promise)

\* The Acceptor can still accept. Once it has, its Accepted is in msgs, as long as that counts.
AcceptCounts(m) == \E a \in {acceptor'[m.to]} :
    \/ a = None
    \/ /\ ~BallotPrecedes(m.ballotNum, a.ballotNum)
       /\ ~(m.slot \in DOMAIN a.accepted /\ a.accepted[m.slot].ballotNum = m.ballotNum)

\* The node does not know the decision, or may forget it.
DecisionCounts(m) ==
    \/ MayCrash \/ replica'[m.to] = None
    \/ m.slot \notin DOMAIN replica'[m.to].decisions
    \/ replica'[m.to].decisions[m.slot] # m.proposal
    \/ leader'[m.to] # None /\ m.slot \in DOMAIN leader'[m.to].proposals
    \/ m.slot \in DOMAIN commanders'[m.to]

\* The Replica waits for it, and does not know it. The responses to a read ahead count only later,
\* so a model that takes AskAhead needs `ToldCounts <- EveryAnswerKept`.
ToldCounts(m) ==
    LET r == replica'[m.to] IN
    r # None /\ Awaits(r, m) /\ ~(m.from \in DOMAIN r.told /\ r.told[m.from] = [slot |-> m.slot, disk |-> m.disk])
EveryAnswerKept(m) == TRUE

Counts(m, ms) ==
    CASE m.type = "Prepare"   -> MayWelcome \/ PrepareCounts(m, ms)
      [] m.type = "Promise"   -> PromiseCounts(m)
      [] m.type = "Accept"    -> MayWelcome \/ AcceptCounts(m)
      [] m.type = "Accepted"  -> AcceptedCounts(m)
      [] m.type = "Preempted" -> (DisksReturn /\ MayCrash) \/ BallotPrecedes(LowestBallot(m.to), m.preemptedBy)
      [] m.type = "Decision"  -> DecisionCounts(m)
      [] m.type = "Told"      -> ToldCounts(m)
      [] OTHER -> TRUE

\* Erases the fields that no handler reads: the sender and slot of a rejection, and the sender of a
\* Decision.
Same(m) ==
    CASE m.type = "Preempted" -> [m EXCEPT !.from = m.to, !.slot = 0]
      [] m.type = "Decision"  -> [m EXCEPT !.from = m.to]
      [] OTHER -> m

\* A Prepare or Accept that no longer counts can still be rejected. Any one such message between two
\* nodes is equivalent to all of them, and to one that counts: a rejection matters only if it names
\* a ballot above the receiver's own, which is at least every ballot that the receiver has sent. The
\* node's first Prepare represents them.
Refusable(n, a) == [type |-> "Prepare", from |-> n, to |-> a, ballotNum |-> [n |-> 1, leader |-> n], slot |-> 1]

\* (Half of all steps change nothing. The same messages count then.)
Useful(ms) ==
    LET asked(some) == {<<m.from, m.to>> : m \in {m \in some : m.type \in {"Prepare", "Accept"}}}
        with(kept) == kept \cup {Refusable(p[1], p[2]) : p \in asked(ms \ kept) \ asked(kept)}
    IN  IF /\ UNCHANGED <<acceptor, replica, leader, scout, commanders, disk, crashes>>
           /\ asked(ms \ msgs) = {} /\ \A m \in ms \ msgs : ~Counts(m, ms)
        THEN msgs
        ELSE Once(with, {Same(m) : m \in {m \in ms : Counts(m, ms)}})
=============================================================================
