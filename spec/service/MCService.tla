------------------------------ MODULE MCService ------------------------------
(***************************************************************************)
(* The clients, the operator and the bounds of the models of Service.      *)
(***************************************************************************)
EXTENDS Service, FiniteSets

CONSTANTS
    Clients,    \* numbers
    MaxSeq,     \* commands of each client
    MaxCalls,   \* calls of all clients to one cluster, including retries
    MaxLog,     \* entries in the log of one cluster
    Newest,     \* the highest version
    Faults,     \* which of "restart", "join" and "restore" happen
    MaxFaults   \* how often they happen together

\* Clients call the first member. Each opens a session, and numbers its commands in it.
Commands ==
    LET opened == {r \in returned : r.command.session = NoSession /\ r.result.status = "executed"}
    IN  {[session |-> NoSession, seq |-> 0, input |-> <<c, 0>>]
         : c \in Clients \ {r.command.input[1] : r \in opened}}
        \cup {[session |-> r.result.output, seq |-> seq, input |-> <<r.command.input[1], seq>>]
              : r \in opened, seq \in 1 .. MaxSeq}

\* Only the first member fails, so that its disk and boot numbers count the faults.
MayFail(fault) == fault \in Faults /\ (node[1].disk - 1) + (node[1].boot - 1) < MaxFaults

DoSubmit == Cardinality(requests) < MaxCalls /\ node[1].count < MaxCalls
            /\ \E c \in Commands : Submit(1, NextRequestID(1), c)
DoCommit == Len(log) < MaxLog /\ \E r \in requests : Commit(r.command, r.command.seq)
DoUpgrade == Len(log) < MaxLog /\ \E v \in 2 .. Newest : Upgrade(v)
DoExecute == \E m \in Members : Execute(m)
DoReturn == \E r \in responses : Return(r)
DoCheckpoint == \E m \in Members : MayFail(IF m = 1 THEN "restart" ELSE "join") /\ Checkpoint(m)
DoRestart == MayFail("restart") /\ Restart(1)
DoJoin == MayFail("join") /\ \E peer \in Members \ {1} : Join(1, peer)
DoRestore == MayFail("restore") /\ \E m \in Members : Restore(m)

Next ==
    \/ DoSubmit \/ DoCommit \/ DoUpgrade \/ DoExecute \/ DoReturn
    \/ DoCheckpoint \/ DoRestart \/ DoJoin \/ DoRestore

\* No two clients have the same session, so none is told that it reused a key.
SessionsAreDistinct ==
    \A a, b \in {r \in returned : r.command.session = NoSession} : a.result.output = b.result.output => a.command = b.command
=============================================================================
