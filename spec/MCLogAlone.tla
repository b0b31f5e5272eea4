------------------------------ MODULE MCLogAlone ------------------------------
(* Log by itself: what a user may conclude from it *)
EXTENDS Log

\* Client 1 has two commands. Its session may expire once client 2 has been served.
LogCommands == {[clientID |-> 1, seq |-> 1], [clientID |-> 1, seq |-> 2], [clientID |-> 2, seq |-> 1]}
NoopCommand == [clientID |-> 0, seq |-> 0]

\* To keep the model small, all commands are called at once, slots are decided in order, and there is one change.
\* Only node 1 reads, and only while the log is short.
OneChange == {[node |-> 2, member |-> FALSE]}
AloneInit == LogInit /\ called = Commands
Small ==
    /\ DOMAIN log = 1 .. Cardinality(DOMAIN log) /\ Cardinality(answers) <= 2
    /\ reads[2] = NoRead
    /\ (reads[1] # NoRead \/ \E a \in answers : a.clientID = 0) => called = Commands /\ 2 \notin DOMAIN log
=============================================================================
