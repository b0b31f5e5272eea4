------------------------------- MODULE OldCopy ------------------------------
(***************************************************************************)
(* A node that starts on an old copy of its data directory loses no write, *)
(* because it first asks its peers for their votes. The server's package   *)
(* recovery implements that rule.                                          *)
(*                                                                         *)
(* The module is single-decree Paxos. One node is copied at any time, and  *)
(* is started on the copy after a value was acknowledged. Its wait may end *)
(* as soon as one witness has answered: another node of the majority that  *)
(* chose the value. Only the witness's report causes drops, and only until *)
(* the node has caught up. Further drops are lost messages.                *)
(*                                                                         *)
(* The rule has eight parts, and each is needed:                           *)
(*   "votes"    The node handles the reported vote as a late Accept.       *)
(*   "named"    It waits for a vote that a summary names, if it lacks it.  *)
(*   "silence"  It sends no Accepted for that vote.                        *)
(*   "Accept"   It drops an Accept below a reporter's promise.             *)
(*   "Prepare"  It drops a Prepare if a reporter has executed the slot.    *)
(*   "ballot"   It excepts that Prepare only if it has a vote in the       *)
(*              reporter's promised ballot, or in a higher one.            *)
(*   "Ask"      It drops a read's Ask if a reporter has executed the slot. *)
(*   "Promise"  It drops a Promise for a ballot that it may have used.     *)
(*                                                                         *)
(* A request and its response are one step, but an Accept or a Promise     *)
(* from before the restart may arrive again. Members do not change. One    *)
(* slot cannot show in which order the node must cast several votes.       *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS
    Nodes,
    Ballots,  \* a subset of Nodes: node b owns ballot b
    Copied,   \* the nodes of which one starts on a copy
    None,
    Without   \* the part of the rule that is left out, or "nothing"

VARIABLES
    disk,          \* per node: its promise, its vote, and the value that it has executed
    leader,        \* per ballot: what its owner has collected, which a restart erases
    accepts,       \* the Accepts that were sent; each may arrive at any time
    promises,      \* the Promises that node old got before its restart; each may arrive again
    acknowledged,  \* the values that were acknowledged
    majority,      \* the nodes whose votes led to the first acknowledgment
    old,           \* the node that starts on the copy
    stage,         \* of that node: "intact", "copied", "waits" or "runs"
    copy,          \* its disk at the time of the copy, until it starts on that
    report         \* what the witness has reported, or None

vars == <<disk, leader, accepts, promises, acknowledged, majority, old, stage, copy, report>>

Has(part) == part # Without
HasRestarted == stage \in {"waits", "runs"}
IsMajority(set) == 2 * Cardinality(set) > Cardinality(Nodes)

NoVote == [ballot |-> 0, value |-> None]
Higher(v, w) == IF v.ballot < w.ballot THEN w ELSE v

\* A leader collects promises in phase 1, and votes in phase 2. In phase 2, highest is its Accept.
Candidate == [phase |-> 1, quorum |-> {}, highest |-> NoVote]
Done == [Candidate EXCEPT !.phase = 3]

OldCopyInit ==
    /\ disk = [n \in Nodes |-> [promised |-> 0, vote |-> NoVote, executed |-> None]]
    /\ leader = [b \in Ballots |-> Candidate]
    /\ accepts = {}
    /\ promises = {}
    /\ acknowledged = {}
    /\ majority = {}
    /\ old \in Copied
    /\ stage = "intact"
    /\ copy = None
    /\ report = None

-----------------------------------------------------------------------------
\* What the node drops: all these messages while it waits, and later what the witness would refuse.

Waits(n) == n = old /\ stage = "waits"
Guards(n, part) == n = old /\ report # None /\ Has(part)

\* The witness has promised at least the ballot that chose the value, and each vote from that ballot
\* on is for that value. Only a model with three ballots can show that a lower vote is not enough.
KnowsOutcome(n) == disk[n].vote # NoVote /\ (Has("ballot") => disk[n].vote.ballot >= report.promised)

DropsAccept(n, b) == Waits(n) \/ (Guards(n, "Accept") /\ b < report.promised)
DropsPrepare(n) == Waits(n) \/ (Guards(n, "Prepare") /\ report.executed /\ ~KnowsOutcome(n))
DropsPromise(b) == Waits(b) \/ (Guards(b, "Promise") /\ b <= report.promised)
DropsAsk(n) == Waits(n) \/ (Guards(n, "Ask") /\ report.executed)

-----------------------------------------------------------------------------
\* Paxos.

Collects(b) == leader[b].phase = 1 /\ ~IsMajority(leader[b].quorum) /\ ~DropsPromise(b)
Collected(b, p) == [leader EXCEPT ![b].quorum = @ \cup {p.from}, ![b].highest = Higher(@, p.vote)]

Promise(n, b) ==
    /\ Collects(b) /\ ~DropsPrepare(n)
    /\ disk[n].promised <= b /\ disk[n].executed = None
    /\ disk' = [disk EXCEPT ![n].promised = b]
    /\ LET p == [from |-> n, vote |-> disk[n].vote]
       IN  /\ leader' = Collected(b, p)
           /\ promises' = IF b = old /\ n # old /\ ~HasRestarted THEN promises \cup {p} ELSE promises
    /\ UNCHANGED <<accepts, acknowledged, majority, old, stage, copy, report>>

LatePromise ==
    /\ HasRestarted
    /\ \E p \in promises : Collects(old) /\ leader' = Collected(old, p)
    /\ UNCHANGED <<disk, accepts, promises, acknowledged, majority, old, stage, copy, report>>

\* A leader that is free to choose proposes a new value, even if the copy repeats a ballot.
Propose(b) ==
    /\ leader[b].phase = 1 /\ IsMajority(leader[b].quorum)
    /\ LET new == IF b = old /\ HasRestarted THEN -b ELSE b
           accept == [ballot |-> b, value |-> IF leader[b].highest = NoVote THEN new ELSE leader[b].highest.value]
       IN  /\ accepts' = accepts \cup {accept}
           /\ leader' = [leader EXCEPT ![b] = [phase |-> 2, quorum |-> {}, highest |-> accept]]
    /\ UNCHANGED <<disk, promises, acknowledged, majority, old, stage, copy, report>>

\* The Acceptor on disk d votes for an Accept.
Takes(d, accept) ==
    /\ d.promised <= accept.ballot
    /\ d.vote.ballot = accept.ballot => d.vote = accept
    /\ d.executed \in {None, accept.value}
Voted(d, accept) == [d EXCEPT !.promised = accept.ballot, !.vote = accept]

\* The leaders after node n has sent Accepted for ballot b. That message names no value.
Counted(n, b) ==
    IF leader[b].phase = 2 /\ ~IsMajority(leader[b].quorum) THEN [leader EXCEPT ![b].quorum = @ \cup {n}] ELSE leader

Vote(n) ==
    /\ \E accept \in accepts :
        /\ ~DropsAccept(n, accept.ballot) /\ Takes(disk[n], accept)
        /\ disk' = [disk EXCEPT ![n] = Voted(@, accept)]
        /\ leader' = Counted(n, accept.ballot)
    /\ UNCHANGED <<accepts, promises, acknowledged, majority, old, stage, copy, report>>

Acknowledge(b) ==
    /\ leader[b].phase = 2 /\ IsMajority(leader[b].quorum)
    /\ acknowledged' = acknowledged \cup {leader[b].highest.value}
    /\ majority' = IF acknowledged = {} THEN leader[b].quorum ELSE majority
    /\ leader' = [leader EXCEPT ![b] = Done]
    /\ UNCHANGED <<disk, accepts, promises, old, stage, copy, report>>

\* Executing is a step of its own, because a leader may crash before it stores the decision. An
\* intact node that has executed only refuses more, so only the witness does that, in Report.
Execute ==
    /\ disk[old].executed = None
    /\ \E v \in acknowledged : disk' = [disk EXCEPT ![old].executed = v]
    /\ UNCHANGED <<leader, accepts, promises, acknowledged, majority, old, stage, copy, report>>

-----------------------------------------------------------------------------
\* The copy, and the recovery.

TakeCopy ==
    /\ stage = "intact"
    /\ stage' = "copied" /\ copy' = disk[old]
    /\ UNCHANGED <<disk, leader, accepts, promises, acknowledged, majority, old, report>>

\* A copy from before the node's campaign may use its ballot again.
StartOnCopy ==
    /\ stage = "copied" /\ acknowledged # {}
    /\ stage' = "waits" /\ copy' = None
    /\ disk' = [disk EXCEPT ![old] = copy]
    /\ leader' = [b \in Ballots |-> IF b # old THEN leader[b] ELSE IF copy.promised < b THEN Candidate ELSE Done]
    /\ UNCHANGED <<accepts, promises, acknowledged, majority, old, report>>

\* The witness's summary arrives, and names its vote. The witness may have executed the slot by now,
\* and then has no vote to name.
Report(witness) ==
    /\ stage = "waits" /\ report = None /\ witness \in majority \ {old}
    /\ \E v \in acknowledged \cup {None} :
        /\ disk' = [disk EXCEPT ![witness].executed = v]
        /\ report' = [promised |-> disk[witness].promised, executed |-> v # None,
                      vote |-> IF v = None THEN disk[witness].vote ELSE NoVote]
    /\ UNCHANGED <<leader, accepts, promises, acknowledged, majority, old, stage, copy>>

\* Whether disk d may have forgotten the named vote, and the other reports do not make up for it.
LacksNamed(d, other) ==
    LET b == report.vote.ballot IN d.executed = None /\ d.promised <= b /\ d.vote.ballot < b /\ other.ballot < b

\* The other peers may have reported any vote. The witness's own vote need not have arrived, unless the
\* node lacks it. The node casts the highest vote that has arrived.
EndWait ==
    /\ stage = "waits" /\ report # None
    /\ stage' = "runs" /\ report' = [report EXCEPT !.vote = NoVote]
    /\ \E other \in accepts \cup {NoVote}, hasArrived \in BOOLEAN :
        LET d == disk[old]
            v == IF hasArrived THEN Higher(report.vote, other) ELSE other
            casts == Has("votes") /\ d.executed = None /\ d.vote.ballot < v.ballot /\ Takes(d, v)
        IN  /\ Has("named") /\ LacksNamed(d, other) => hasArrived
            /\ disk' = IF casts THEN [disk EXCEPT ![old] = Voted(d, v)] ELSE disk
            /\ leader' = IF casts /\ ~Has("silence") THEN Counted(old, v.ballot) ELSE leader
    /\ UNCHANGED <<accepts, promises, acknowledged, majority, old, copy>>

\* The witness restarts or falls silent, after the node has caught up with its report: the node has
\* executed what the witness had, and has given up a ballot that the witness had promised.
LoseWitness ==
    /\ stage = "runs" /\ report # None
    /\ report.executed => disk[old].executed # None
    /\ report' = None
    /\ leader' = [b \in Ballots |-> IF b = old /\ b <= report.promised THEN Done ELSE leader[b]]
    /\ UNCHANGED <<disk, accepts, promises, acknowledged, majority, old, stage, copy>>

OldCopyNext ==
    \/ \E n \in Nodes, b \in Ballots : Promise(n, b)
    \/ LatePromise
    \/ \E b \in Ballots : Propose(b)
    \/ \E n \in Nodes : Vote(n)
    \/ \E b \in Ballots : Acknowledge(b)
    \/ Execute
    \/ TakeCopy
    \/ StartOnCopy
    \/ \E n \in Nodes : Report(n)
    \/ EndWait
    \/ LoseWitness

-----------------------------------------------------------------------------

NoLostWrite == Cardinality(acknowledged) <= 1

\* A reader that lacks the value misses it if a majority says that the slot is open. Every majority
\* has one of the nodes that chose the value, so none of those nodes may say so.
NoStaleRead == \A n \in majority : DropsAsk(n) \/ disk[n].vote # NoVote \/ disk[n].executed # None
=============================================================================
