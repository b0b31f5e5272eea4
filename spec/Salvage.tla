------------------------------- MODULE Salvage -------------------------------
(***************************************************************************)
(* What the surviving disks know after a majority is lost. This is why     *)
(* 'cluster salvage' treats a stored decision as certain, and a vote as    *)
(* only possible.                                                          *)
(*                                                                         *)
(* The module is single-decree Paxos. A member may vote for a value that   *)
(* is safe at a ballot: a majority has promised the ballot, and the latest *)
(* earlier vote among them, if any, is for that value. A member that       *)
(* learns the decision stores it.                                          *)
(***************************************************************************)
EXTENDS Integers, FiniteSets

CONSTANTS Members, Ballots, Values, None

VARIABLES
    votes,     \* <<member, ballot, value>>, on disk
    promised,  \* per member: the highest ballot it has promised
    remembers  \* per member: what its disk says is decided, or None

vars == <<votes, promised, remembers>>

Majority(set) == 2 * Cardinality(set) > Cardinality(Members)

Chosen(v) == \E b \in Ballots : Majority({m \in Members : <<m, b, v>> \in votes})

SalvageInit ==
    /\ votes = {}
    /\ promised = [m \in Members |-> 0]
    /\ remembers = [m \in Members |-> None]

Promise(m, b) ==
    /\ promised[m] < b
    /\ promised' = [promised EXCEPT ![m] = b]
    /\ UNCHANGED <<votes, remembers>>

\* Among the votes before b that some majority reports, the latest is for v, or there is none.
Safe(b, v) ==
    \E q \in SUBSET Members :
        /\ Majority(q)
        /\ \A m \in q : promised[m] >= b
        /\ LET told == {w \in votes : w[1] \in q /\ w[2] < b}
           IN  told = {} \/ \E w \in told : w[3] = v /\ \A x \in told : x[2] <= w[2]

Vote(m, b, v) ==
    /\ promised[m] <= b
    /\ \A w \in votes : w[2] = b => w[3] = v
    /\ Safe(b, v)
    /\ votes' = votes \cup {<<m, b, v>>}
    /\ promised' = [promised EXCEPT ![m] = b]
    /\ UNCHANGED remembers

\* The values that a member may learn. One model overrides this with Voted, which violates Certain.
Known(v) == Chosen(v)
Voted(v) == \E w \in votes : w[3] = v

Learn(m, v) ==
    /\ Known(v)
    /\ remembers' = [remembers EXCEPT ![m] = v]
    /\ UNCHANGED <<votes, promised>>

SalvageNext ==
    \E m \in Members :
        \/ \E b \in Ballots : Promise(m, b)
        \/ \E b \in Ballots, v \in Values : Vote(m, b, v)
        \/ \E v \in Values : Learn(m, v)

\* A decision stored on any disk is the only value that is ever chosen.
Certain == \A m \in Members, v \in Values : remembers[m] # None /\ Chosen(v) => remembers[m] = v

\* This is false, as a model shows: the last vote on a surviving disk need not be the chosen value.
VoteIsDecision ==
    \A w \in votes, v \in Values : Chosen(v) /\ (\A x \in votes : x[1] = w[1] => x[2] <= w[2]) => w[3] = v
=============================================================================
