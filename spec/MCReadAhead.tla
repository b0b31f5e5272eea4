----------------------------- MODULE MCReadAhead -----------------------------
(***************************************************************************)
(* Overlapping reads are linearizable: each sees everything that any node  *)
(* had executed at its first Ask. Here began has an entry for each read of *)
(* a node, which is 0 until then.                                          *)
(*                                                                         *)
(* Reads overlap when a node begins a second read while its first read is  *)
(* in flight. The step AskAhead sends the Ask of the second read, and the  *)
(* step ResumeRead later starts to count the responses to it. The model    *)
(* reads-ahead checks that neither read is stale. The model log-ahead of   *)
(* MCLog.tla checks that these steps refine Log for one read.              *)
(*                                                                         *)
(* If your model takes these steps and uses the reduction (`Kept <-        *)
(* Useful`), add `ToldCounts <- EveryAnswerKept`. Otherwise the reduction  *)
(* drops the responses to the second read.                                 *)
(***************************************************************************)
EXTENDS MCReads

ReadAheadSteps == \E n \in Nodes : AskAhead(n) \/ ResumeRead(n)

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
