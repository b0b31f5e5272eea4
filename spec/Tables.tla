------------------------------- MODULE Tables -------------------------------
(***************************************************************************)
(* Numbers, sets and tables. Nothing here is specific to Paxos.            *)
(***************************************************************************)
EXTENDS Integers, Sequences, FiniteSets

Max(a, b) == IF a < b THEN b ELSE a
Min(a, b) == IF a < b THEN a ELSE b
Lowest(set) == CHOOSE a \in set : \A b \in set : a <= b
Highest(set) == CHOOSE a \in set : \A b \in set : a >= b

\* NextOf is the cyclic successor of a in a set. NextPeer skips self, unless it is the only element.
NextOf(set, a) == Lowest(IF \E b \in set : b > a THEN {b \in set : b > a} ELSE set)
NextPeer(set, self, a) == IF NextOf(set, a) = self THEN NextOf(set, self) ELSE NextOf(set, a)

\* F(x), written so that TLC evaluates x only once, even under ENABLED.
Once(F(_), x) == CHOOSE z \in {F(y) : y \in {x}} : TRUE

-----------------------------------------------------------------------------
(* Tables from slots to values: Slots in Go                                *)

Empty == <<>>
Put(table, slot, value) == [s \in DOMAIN table \cup {slot} |-> IF s = slot THEN value ELSE table[s]]
Take(table, slot) == [s \in DOMAIN table \ {slot} |-> table[s]]
From(table, slot) == [s \in {t \in DOMAIN table : t >= slot} |-> table[s]]
Below(table, slot) == [s \in {t \in DOMAIN table : t < slot} |-> table[s]]
Last(table) == IF DOMAIN table = {} THEN 0 ELSE Highest(DOMAIN table)
=============================================================================
