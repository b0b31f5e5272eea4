----------------------------- MODULE MCReadAhead -----------------------------
(***************************************************************************)
(* Overlapping reads are linearizable: each sees everything that any node  *)
(* had executed at its first Ask. Here began has an entry for each read of *)
(* a node, which is 0 until then.                                          *)
(***************************************************************************)
EXTENDS MCReads, ReadAhead

ReadsAheadSeeAll ==
    [][\A n \in Members \cap Members' :
        replica[n].reading # 0 /\ replica'[n].reading = 0 /\ crashes' = crashes
            => began[n][replica[n].reading] <= replica'[n].slot]_vars

Begins(n, number) == FreshRead(n, number) /\ ~FreshRead(n, number)'

LookAheadInit ==
    /\ reached = Highest({1} \cup {replica[n].slot : n \in Members})
    /\ began = [n \in Nodes |-> [r \in Reads |-> 0]]

LookAheadNext ==
    /\ ReadCrashNext \/ ReadAheadSteps
    /\ reached' = Highest({reached} \cup {replica'[n].slot : n \in Members'})
    /\ began' = [n \in Nodes |-> [r \in Reads |-> IF Begins(n, r) THEN reached ELSE began[n][r]]]

\* A rule taken out: here a read also serves the clients that arrived after its first Ask.
BeginsWhenResumed(n, number) == replica[n].reading # number /\ replica'[n].reading = number
=============================================================================
