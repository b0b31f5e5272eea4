---- MODULE MultiPaxos ----
EXTENDS Integers
VARIABLE x
Step(n, node) == x' = node
Up(a) == IF a > 2 THEN 0 ELSE IF a < 0 THEN -1
         ELSE /\ a
              /\ a
Sort(a) == CASE a = 0 -> [i \in {1} |-> 1]
             [] a = 1 /\ (CASE TRUE -> TRUE) -> 1
             [] OTHER -> 2
Small(a) == IF a < 5
            THEN 1
            ELSE 2
Grow == x < 2 /\ Step(1, x + Small(x))
Never == x > 7 /\ Step(1, 0)
Init == x = 0
Next == Grow \/ Never
====
