------------------------------ MODULE ReadAhead ------------------------------
(***************************************************************************)
(* MultiPaxos for a driver that overlaps its reads: Node.AskAhead.         *)
(*                                                                         *)
(* A Replica counts the responses to one read at a time, but it may send   *)
(* the Ask of a later read meanwhile. That read begins with this Ask, and  *)
(* serves only the clients that were waiting then. Its responses stay in   *)
(* the network until the Replica turns to it.                              *)
(*                                                                         *)
(* These steps are not in Next, which refines Log: there, a node has one   *)
(* read in progress. MCReadAhead.tla checks them.                          *)
(***************************************************************************)
EXTENDS MultiPaxos

AskAhead(n) ==
    /\ n \in Callers /\ replica[n] # None
    /\ \E number \in {r \in Reads : FreshRead(n, r)} : Step(n, ReplicaAskAhead(Node(n), number))

\* The Replica turns to a read that has begun.
ResumeRead(n) ==
    /\ replica[n] # None /\ replica[n].reading = 0
    /\ \E number \in {r \in Reads : ~FreshRead(n, r)} : Step(n, ReplicaRead(Node(n), number))

ReadAheadSteps == \E n \in Nodes : AskAhead(n) \/ ResumeRead(n)

ReadAheadSpec == Init /\ [][Next \/ ReadAheadSteps]_vars
=============================================================================
