------------------------------ MODULE Sessions ------------------------------
(***************************************************************************)
(* Client sessions. A client that gets no response retries, so one command *)
(* may be decided in several slots. A session records the client's last    *)
(* executed command, so that only the first of these slots has an effect.  *)
(*                                                                         *)
(* Sessions are part of the replicated state. All nodes therefore skip the *)
(* same commands, and expire the same sessions.                            *)
(***************************************************************************)
EXTENDS Voters

SessionsUsed(sessions) == {c \in DOMAIN sessions : sessions[c].slot # 0}

\* The entry with slot 0 records the highest expired client ID. Any client up to that ID without a
\* session may have had one.
SessionsForgot(sessions, client) ==
    client \notin SessionsUsed(sessions) /\ \E c \in DOMAIN sessions \ SessionsUsed(sessions) : client <= c

\* Once there are more than 2 * MaxSessions sessions, all but the MaxSessions most recently used
\* expire.
SessionsKeep(sessions) ==
    LET used == SessionsUsed(sessions)
        kept == {c \in used : Cardinality({d \in used : sessions[d].slot > sessions[c].slot}) < MaxSessions}
    IN  IF Cardinality(used) <= 2 * MaxSessions THEN sessions
        ELSE Put([c \in kept |-> sessions[c]], Highest(DOMAIN sessions \ kept), [seq |-> 0, slot |-> 0])

\* p has already taken effect, in any slot, or never will. Client 0 marks a membership change.
ReplicaExecuted(x, p) ==
    IF p.clientID = 0 THEN p.seq # TurnOf(x.replica.voters, p.caller)
    ELSE \/ p.clientID \in DOMAIN x.replica.sessions /\ p.seq <= x.replica.sessions[p.clientID].seq
         \/ SessionsForgot(x.replica.sessions, p.clientID)

\* Delivers a response to the client that waits for it.
RequesterHandleInvoked(x, m) ==
    LET c == [clientID |-> m.clientID, seq |-> m.seq] IN
    IF c \notin x.requester
    THEN x
    ELSE [x EXCEPT !.requester = @ \ {c}, !.answers = @ \cup {m}]

\* Responds to the executed command p, at the node that received it. Slot 0 tells the client that
\* its session has expired.
ReplicaAnswer(x, p) ==
    LET sessions == x.replica.sessions
        answer == [clientID |-> p.clientID, seq |-> p.seq,
                   slot |-> IF p.clientID \in DOMAIN sessions THEN sessions[p.clientID].slot ELSE 0]
    IN  IF p.clientID # 0 /\ p.caller = x.self /\ (answer.slot = 0 \/ sessions[p.clientID].seq = p.seq)
        THEN RequesterHandleInvoked(x, answer)
        ELSE x
=============================================================================
