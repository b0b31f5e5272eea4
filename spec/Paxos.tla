-------------------------------- MODULE Paxos --------------------------------
(***************************************************************************)
(* Why Multi-Paxos is safe, in three actions; see docs/learn/paxos.md.     *)
(* The membership is fixed, and there are no messages, timers or crashes.  *)
(* MultiPaxos.tla adds those, and MCPaxos.tla checks that it refines this  *)
(* module. To check a small instance, run `tlc Paxos`.                     *)
(***************************************************************************)
EXTENDS Integers

CONSTANTS Acceptors, Quorums, Ballots, Slots, Values

ASSUME Ballots \subseteq Nat \ {0}
ASSUME \A Q, R \in Quorums : Q \cap R # {}

VARIABLES
    promised, \* promised[a] is the highest ballot that acceptor a has promised
    proposed, \* the proposals of all leaders: records of ballot, slot and value
    votes     \* votes[a] is the set of proposals that acceptor a has accepted

vars == <<promised, proposed, votes>>

Init ==
    /\ promised = [a \in Acceptors |-> 0]
    /\ proposed = {}
    /\ votes = [a \in Acceptors |-> {}]

\* Phase 1: Acceptor.HandlePrepare. Acceptor a will never again vote in a ballot below b. One
\* promise covers all slots, which is the "Multi".
Promise(a, b) ==
    /\ b > promised[a]
    /\ promised' = [promised EXCEPT ![a] = b]
    /\ UNCHANGED <<proposed, votes>>

\* Scout.HandlePromise. No lower ballot has decided another value in p's slot, or ever will. Such a
\* decision needs a vote from Q, and Q's promises make its votes in lower ballots final. If there
\* are none, every value is safe. Otherwise, the value of the highest one is.
Safe(p) ==
    \E Q \in Quorums :
        LET earlier == {v \in UNION {votes[a] : a \in Q} : v.slot = p.slot /\ v.ballot < p.ballot}
            highest == {v \in earlier : \A w \in earlier : w.ballot <= v.ballot}
        IN  /\ \A a \in Q : promised[a] >= p.ballot
            /\ \A v \in highest : v.value = p.value

\* Phase 2a: Leader.HandleAdopted and Leader.HandlePropose. A leader proposes only safe values, and
\* only one for each slot of its ballot. A new leader proposes for several slots at once.
Propose(new) ==
    /\ proposed' = proposed \cup new
    /\ \A p \in new : Safe(p)
    /\ \A p, q \in proposed' : p.ballot = q.ballot /\ p.slot = q.slot => p.value = q.value
    /\ UNCHANGED <<promised, votes>>

\* Phase 2b: Acceptor.HandleAccept. An acceptor keeps its promise, and a vote is also a promise.
Vote(a, p) ==
    /\ p.ballot >= promised[a]
    /\ promised' = [promised EXCEPT ![a] = p.ballot]
    /\ votes' = [votes EXCEPT ![a] = @ \cup {p}]
    /\ UNCHANGED proposed

Next ==
    \/ \E a \in Acceptors, b \in Ballots : Promise(a, b)
    \/ \E a \in Acceptors, p \in proposed : Vote(a, p)
    \/ \E b \in Ballots : \E new \in SUBSET [ballot : {b}, slot : Slots, value : Values] : Propose(new)

Spec == Init /\ [][Next]_vars

\* Commander.HandleAccepted. A proposal is decided once a quorum has voted for it.
Decided == {p \in proposed : \E Q \in Quorums : \A a \in Q : p \in votes[a]}

\* Several ballots may decide a slot, but they all decide the same value.
Agreement == \A p, q \in Decided : p.slot = q.slot => p.value = q.value

THEOREM Spec => []Agreement
=============================================================================
