-------------------------------- MODULE Lock ---------------------------------
\* Code generated from testdata/lock.proof by "make docs". DO NOT EDIT.
\* z3 proves the theorems at the end, for all values of the constants that satisfy Axioms.

CONSTANTS
    Node  \* a process

CONSTANTS
    boss,        \* Node: who has it at first
    above(_, _)  \* Node, Node -> BOOLEAN: an order

VARIABLES
    holds, \* it has the lock
    last,  \* who it got the lock after
    free   \* nobody has it

vars == <<holds, last, free>>

TypeOK ==
    /\ holds \in [Node -> BOOLEAN]
    /\ last \in [Node -> Node]
    /\ free \in BOOLEAN

------------------------------------------------------------------------------
(* Definitions *)

\* it has not got the lock
idle(n) == ~holds[n]

------------------------------------------------------------------------------
(* Behavior *)

Init ==
    /\ ~free
    /\ \A n \in Node : holds[n] = (n = boss)

\* Takes the lock.
Acquire(n) ==
    /\ free  \* Free
    /\ free' = FALSE
    /\ holds' = [holds EXCEPT ![n] = TRUE]
    /\ last' = [m \in Node |-> IF idle(m) THEN n ELSE last[m]]

\* Gives it back.
Release(n) ==
    /\ holds[n]  \* Holds
    /\ free' = TRUE
    /\ holds' = [holds EXCEPT ![n] = FALSE]
    /\ UNCHANGED last

Next ==
    \/ \E n \in Node : Acquire(n)
    \/ \E n \in Node : Release(n)

Spec == TypeOK /\ Init /\ [][Next]_vars

------------------------------------------------------------------------------
(* Assumptions about the constants *)

\* No process is above itself.
Ordered == \A n \in Node : ~above(n, n)

Axioms == /\ Ordered

------------------------------------------------------------------------------
(* The inductive invariant *)

\* At most one process has the lock.
OneHolds == \A n \in Node, m \in Node : holds[n] /\ holds[m] => n = m

\* While it is free, nobody has it.
FreeIsFree == \A n \in Node : free => idle(n)

Inv ==
    /\ OneHolds
    /\ FreeIsFree

------------------------------------------------------------------------------
(* What it implies *)

\* Two processes never have the lock.
Exclusion == \A n \in Node, m \in Node : n = m \/ idle(n) \/ idle(m)

Safety == /\ Exclusion

THEOREM Axioms => (Spec => []Inv)
THEOREM Axioms /\ TypeOK /\ Inv => Safety
==============================================================================
