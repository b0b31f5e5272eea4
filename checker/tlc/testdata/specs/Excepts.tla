---- MODULE Excepts ----
\* TLC keeps a function lazy inside `...[i]`, or if it is recursive or infinite.
EXTENDS Naturals, Sequences, TLC
VARIABLE x

Row == [i \in 1 .. 2 |-> x]
Flags == [i \in 1 .. 2 |-> x > 1]

Init == x = 0
Next == x' = 1 - x

\* These formulas are true, but unmodified TLC finds each of them false.
InSequence == Tail([Row EXCEPT ![2] = 7])[1] = 7
InRecord == Tail([[row |-> Row] EXCEPT !.row[2] = 7].row)[1] = 7
InLaterClause == [[row |-> Row] EXCEPT !.row[2] = 7, !.row = Tail(@)].row[1] = 7
InRecursion == LET Up[i \in 1 .. 2] == IF i = 1 THEN x ELSE Up[i - 1] + 1 IN Tail([Up EXCEPT ![2] = 7]) = <<7>>
InInfinite == Tail([[i \in Nat |-> Row] EXCEPT ![5][2] = 7][5])[1] = 7
InAction == ENABLED [Flags EXCEPT ![2] = TRUE][2]
Shared == LET f == [[i \in {4, 5} |-> 0 :> x] EXCEPT ![4] = 0 :> 7]
          IN  f[4] # f[5] /\ [f EXCEPT ![5] = 0 :> 8] # <<>> /\ DOMAIN (f @@ <<>>) = {4, 5}

\* Unmodified TLC finds these formulas true. The functions of the first four cannot be tabulated.
Infinite == [[i \in Nat |-> x] EXCEPT ![2] = 7, ![2] = @ + 1, ![3] = 0][2] = 8
Partial == [[i \in 0 .. 2 |-> 2 \div i] EXCEPT ![2] = 7][1] = 2
Deep == LET f == [[i \in Nat |-> [j \in Nat |-> [k \in Nat |-> x]]] EXCEPT ![1][2][3] = 7]
        IN  f[1][2][3] = 7 /\ f[1][2][4] = x /\ f[2][2][3] = x
Huge == [[i \in 1 .. 2000000000 |-> x] EXCEPT ![2] = 7][3] = x
TwoArguments == LET f == [[i \in 1 .. 2, j \in 1 .. 2 |-> i + j + x] EXCEPT ![1, 2] = 7]
                IN  f[1, 2] = 7 /\ f[2, 1] = 3 + x /\ DOMAIN f = (1 .. 2) \X (1 .. 2)
TupleArgument == LET f == [[<<i, j>> \in Nat \X Nat |-> i + j + x] EXCEPT ![1, 2] = 7]
                 IN  f[1, 2] = 7 /\ f[2, 1] = 3 + x
OutsideDomain == [Row EXCEPT ![3] = 7, ![1] = 8] = <<8, x>>

\* Workers may share the new value, so it must be normalized. ToString shows the order of the fields.
Normalized == LET sorted == [early |-> 1, late |-> 2]
              IN  ToString([[i \in Nat |-> x] EXCEPT ![1] = [late |-> 2, early |-> 1]][1]) = ToString(sorted)

AllRight == Infinite /\ Partial /\ Deep /\ Huge /\ TwoArguments /\ TupleArgument /\ OutsideDomain
AllWrong == ~(InSequence \/ InRecord \/ InLaterClause \/ InRecursion \/ InInfinite \/ InAction \/ Shared)
====
