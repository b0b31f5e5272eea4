---------------------------- MODULE CoreRelease4 ----------------------------
\* The core of the proof as release 4 had it. It is frozen, and only Refinement.tla reads it.
\* z3 checks today's core, which is MultiPaxos.proof.

CONSTANTS
    NodeID,  \* a member on one disk. The disks of a member are different nodes, and may all be running
    Quorum,  \* a set of nodes
    Config,  \* the nodes that vote in one slot
    Voters,  \* the membership: a Config for every slot, and the owners of the ballots
    State,   \* the replicated state: membership, sessions and state machine
    Ballot,  \* an attempt to lead
    Slot,    \* an instance of Paxos
    Value,   \* a proposal: a command, a reconfiguration or a no-op
    Client,  \* the ID of a client session
    SeqNo,   \* a sequence number within a session
    Promise, \* the content of a Promise message
    ReadID   \* the ID of a read

CONSTANTS
    member(_, _),       \* NodeID, Quorum -> BOOLEAN: the node is in the set
    majority(_, _),     \* Quorum, Config -> BOOLEAN: the set contains a majority of the configuration
    config(_, _),       \* Voters, Slot -> Config: the configuration of the slot
    owns(_, _, _),      \* Voters, NodeID, Ballot -> BOOLEAN: the ballot belongs to the node
    lt(_, _),           \* Ballot, Ballot -> BOOLEAN: the order of ballots
    none,               \* Ballot: the null ballot
    before(_, _),       \* Slot, Slot -> BOOLEAN: the order of slots
    next(_, _),         \* Slot, Slot -> BOOLEAN: the second slot follows the first
    near(_, _),         \* Slot, Slot -> BOOLEAN: the second slot is below the first + Alpha
    older(_, _),        \* SeqNo, SeqNo -> BOOLEAN: the order of sequence numbers
    zero,               \* SeqNo: the sequence number of an absent session
    noop,               \* Value: the no-op
    client(_),          \* Value -> Client: the session of a command
    seq(_),             \* Value -> SeqNo: the sequence number of a command; zero for other values
    voters(_),          \* State -> Voters: the membership in the state
    session(_, _),      \* State, Client -> SeqNo: the last command of the client that was applied, or zero
    expired(_, _),      \* State, Client -> BOOLEAN: the client may have lost its session, so it cannot open one
    yields(_, _, _, _), \* State, Slot, Value, State -> BOOLEAN: executing the value in the slot turns the first state into the second
    from(_),            \* Promise -> NodeID: the sender
    of(_),              \* Promise -> Ballot: the promised ballot
    asked(_),           \* Promise -> Slot: the first slot that the Prepare asked for
    reports(_, _),      \* Promise, Slot -> Ballot: the ballot of the reported vote, or none
    reportsValue(_, _)  \* Promise, Slot -> Value: the value of the reported vote, or noop

VARIABLES
    promised,   \* the highest ballot that the Acceptor has promised
    voteBallot, \* the ballot of its vote in the slot, or none
    voteValue,  \* the value of that vote, or noop
    first,      \* the Acceptor has discarded its votes below this slot
    ballot,     \* the last ballot in which the node started phase 1, or none
    scouting,   \* the node is in phase 1 of its ballot
    counted,    \* the first node has counted a Promise of the second
    heard,      \* the highest ballot that these Promises report for the slot, or none
    heardValue, \* the value of that vote, or noop
    active,     \* the node is in phase 2 of its ballot
    proposed,   \* the leader has a proposal for the slot
    proposal,   \* that proposal
    slot,       \* the next slot that the Replica executes
    current,    \* the state of the Replica
    prepare,    \* a Prepare that asks for the votes from the slot on
    promise,    \* a Promise
    accept,     \* an Accept
    accepted,   \* an Accepted
    decision,   \* a Decision
    snapshot,   \* the state of a Replica at the slot, which a checkpoint or a Welcome may hold
    ask,        \* an Ask, the request of a quorum read
    told,       \* a Told, its response: the node has no vote from the slot on
    end,        \* history: the highest slot that a Replica has reached
    log,        \* history: the state of the first Replica that reached the slot
    used,       \* history: the node has started phase 1 in the ballot
    applied,    \* history: a Replica has applied the command to its state machine in the slot
    skipped,    \* history: a Replica has executed the slot without applying a command
    began,      \* history: the value of end when the read began
    voted,      \* history: the node had voted in the slot when the read began
    answered    \* history: the read was answered from the state at the slot

vars ==
    <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
      active, proposed, proposal, slot, current, prepare, promise, accept, accepted, decision,
      snapshot, ask, told, end, log, used, applied, skipped, began, voted, answered>>

TypeOK ==
    /\ promised \in [NodeID -> Ballot]
    /\ voteBallot \in [NodeID -> [Slot -> Ballot]]
    /\ voteValue \in [NodeID -> [Slot -> Value]]
    /\ first \in [NodeID -> Slot]
    /\ ballot \in [NodeID -> Ballot]
    /\ scouting \in [NodeID -> BOOLEAN]
    /\ counted \in [NodeID -> [NodeID -> BOOLEAN]]
    /\ heard \in [NodeID -> [Slot -> Ballot]]
    /\ heardValue \in [NodeID -> [Slot -> Value]]
    /\ active \in [NodeID -> BOOLEAN]
    /\ proposed \in [NodeID -> [Slot -> BOOLEAN]]
    /\ proposal \in [NodeID -> [Slot -> Value]]
    /\ slot \in [NodeID -> Slot]
    /\ current \in [NodeID -> State]
    /\ prepare \subseteq Ballot \X Slot
    /\ promise \subseteq Promise
    /\ accept \subseteq Ballot \X Slot \X Value
    /\ accepted \subseteq NodeID \X Ballot \X Slot
    /\ decision \subseteq Slot \X Value
    /\ snapshot \subseteq Slot \X State
    /\ ask \subseteq ReadID
    /\ told \subseteq ReadID \X NodeID \X Slot
    /\ end \in Slot
    /\ log \in [Slot -> State]
    /\ used \subseteq NodeID \X Ballot
    /\ applied \subseteq Slot \X Value
    /\ skipped \subseteq Slot
    /\ began \in [ReadID -> Slot]
    /\ voted \in [ReadID -> [NodeID -> [Slot -> BOOLEAN]]]
    /\ answered \subseteq ReadID \X Slot

------------------------------------------------------------------------------
(* Definitions *)

\* The value is a command that the sessions of the state have not seen, and do not reject.
fresh(c, v) ==
    older(session(c, client(v)), seq(v)) /\ ~(session(c, client(v)) = zero /\ expired(c, client(v)))

\* State d records a fresh command in its session. Other sessions stay or expire.
recorded(c, v, d) ==
    \A k \in Client :
        \/ session(d, k) = (IF k = client(v) /\ fresh(c, v) THEN seq(v) ELSE session(c, k))
        \/ session(d, k) = zero /\ expired(d, k)

\* Expiry is permanent.
staysExpired(c, d) == \A k \in Client : expired(c, k) => expired(d, k)

\* The Acceptor has a vote in the slot, or has discarded the slot.
hasVoted(n, s) == before(s, first[n]) \/ voteBallot[n][s] # none

\* Ballot b can no longer decide slot s: a majority has moved on without voting in it.
closed(c, b, s) ==
    \E q \in Quorum :
        /\ majority(q, config(c, s))
        /\ \A a \in NodeID : member(a, q) => lt(b, promised[a]) /\ <<a, b, s>> \notin accepted

\* The log has fixed the configuration of slot s, and ballot b is closed there.
over(b, s) == near(end, s) /\ closed(voters(log[end]), b, s)

------------------------------------------------------------------------------
(* Behavior *)

Init ==
    /\ \A s \in Slot : ~before(s, end)
    /\ \A n \in NodeID :
           /\ promised[n] = none
           /\ ballot[n] = none
           /\ ~scouting[n]
           /\ ~active[n]
           /\ slot[n] = end
           /\ current[n] = log[end]
    /\ \A n \in NodeID, s \in Slot : voteBallot[n][s] = none /\ voteValue[n][s] = noop
    /\ snapshot = {<<end, log[end]>>}
    /\ prepare = {}
    /\ promise = {}
    /\ accept = {}
    /\ accepted = {}
    /\ decision = {}
    /\ ask = {}
    /\ told = {}
    /\ used = {}
    /\ applied = {}
    /\ skipped = {}
    /\ answered = {}

\* Starts phase 1 in a ballot of its own that is higher than all it has used, and stores the ballot.
LeaderScout(n, b) ==
    /\ owns(voters(current[n]), n, b)  \* Own
    /\ lt(ballot[n], b)  \* Higher
    /\ ballot' = [ballot EXCEPT ![n] = b]
    /\ scouting' = [scouting EXCEPT ![n] = TRUE]
    /\ active' = [active EXCEPT ![n] = FALSE]
    /\ counted' = [counted EXCEPT ![n] = [a \in NodeID |-> FALSE]]
    /\ heard' = [heard EXCEPT ![n] = [s \in Slot |-> none]]
    /\ heardValue' = [heardValue EXCEPT ![n] = [s \in Slot |-> noop]]
    /\ used' = used \cup {<<n, b>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, proposed, proposal, slot, current, prepare,
                   promise, accept, accepted, decision, snapshot, ask, told, end, log, applied, skipped,
                   began, voted, answered>>

\* Asks for promises, and for the votes in all slots that the node has not executed.
ScoutSendPrepare(n) ==
    /\ scouting[n]  \* Scouting
    /\ prepare' = prepare \cup {<<ballot[n], slot[n]>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, promise, accept, accepted, decision,
                   snapshot, ask, told, end, log, used, applied, skipped, began, voted, answered>>

\* Promises a ballot and reports its votes, unless it has promised a higher one or discarded some of these
\* votes.
AcceptorHandlePrepare(n, m) ==
    /\ from(m) = n  \* Sender
    /\ <<of(m), asked(m)>> \in prepare  \* Sent
    /\ ~lt(of(m), promised[n])  \* NotBelowPromise
    /\ ~before(asked(m), first[n])  \* NotDiscarded
    /\ \A s \in Slot :  \* ReportsVotes
           ~before(s, asked(m)) =>
               reports(m, s) = voteBallot[n][s] /\ reportsValue(m, s) = voteValue[n][s]
    /\ \A s \in Slot : before(s, asked(m)) => reports(m, s) = none  \* ReportsNoMore
    /\ promised' = [promised EXCEPT ![n] = of(m)]
    /\ promise' = promise \cup {m}
    /\ UNCHANGED <<voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue, active,
                   proposed, proposal, slot, current, prepare, accept, accepted, decision, snapshot, ask,
                   told, end, log, used, applied, skipped, began, voted, answered>>

\* Counts a Promise for its ballot, and keeps the highest vote of each slot.
ScoutHandlePromise(n, m) ==
    /\ m \in promise  \* Sent
    /\ of(m) = ballot[n]  \* SameBallot
    /\ counted' = [counted EXCEPT ![n][from(m)] = TRUE]
    /\ heard' = [heard EXCEPT ![n] =
           [s \in Slot |-> IF lt(heard[n][s], reports(m, s)) THEN reports(m, s) ELSE heard[n][s]]]
    /\ heardValue' = [heardValue EXCEPT ![n] =
           [s \in Slot |-> IF lt(heard[n][s], reports(m, s)) THEN reportsValue(m, s) ELSE heardValue[n][s]]]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, active, proposed, proposal,
                   slot, current, prepare, promise, accept, accepted, decision, snapshot, ask, told, end,
                   log, used, applied, skipped, began, voted, answered>>

\* Enters phase 2 with promises from a majority of every unexecuted slot, and proposes the highest vote of
\* each.
LeaderHandleAdopted(n, q) ==
    /\ scouting[n]  \* Scouting
    /\ \A a \in NodeID : member(a, q) => counted[n][a]  \* Counted
    /\ majority(q, config(voters(current[n]), slot[n]))  \* Majority
    /\ \A s \in Slot : before(slot[n], s) => majority(q, config(voters(current[n]), s))  \* LaterMajorities
    /\ scouting' = [scouting EXCEPT ![n] = FALSE]
    /\ active' = [active EXCEPT ![n] = TRUE]
    /\ proposed' = [proposed EXCEPT ![n] =
           [s \in Slot |-> ~before(s, slot[n]) /\ heard[n][s] # none]]
    /\ proposal' = [proposal EXCEPT ![n] = [s \in Slot |-> heardValue[n][s]]]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, counted, heard, heardValue, slot,
                   current, prepare, promise, accept, accepted, decision, snapshot, ask, told, end, log,
                   used, applied, skipped, began, voted, answered>>

\* Abandons its ballot. A node may do so at any time.
LeaderResign(n) ==
    /\ scouting' = [scouting EXCEPT ![n] = FALSE]
    /\ active' = [active EXCEPT ![n] = FALSE]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, counted, heard, heardValue, proposed,
                   proposal, slot, current, prepare, promise, accept, accepted, decision, snapshot, ask,
                   told, end, log, used, applied, skipped, began, voted, answered>>

\* Proposes any value for an unexecuted slot that has no proposal yet.
LeaderHandlePropose(n, s, v) ==
    /\ ~before(s, slot[n])  \* NotExecuted
    /\ ~proposed[n][s]  \* NotTaken
    /\ proposed' = [proposed EXCEPT ![n][s] = TRUE]
    /\ proposal' = [proposal EXCEPT ![n][s] = v]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, slot, current, prepare, promise, accept, accepted, decision, snapshot, ask,
                   told, end, log, used, applied, skipped, began, voted, answered>>

\* Sends its proposal, once it has executed enough to know the configuration of the slot.
CommanderSendAccept(n, s) ==
    /\ active[n]  \* Active
    /\ proposed[n][s]  \* Proposed
    /\ near(slot[n], s)  \* Near
    /\ accept' = accept \cup {<<ballot[n], s, proposal[n][s]>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, prepare, promise, accepted, decision,
                   snapshot, ask, told, end, log, used, applied, skipped, began, voted, answered>>

\* Votes for a proposal, unless it has promised a higher ballot.
AcceptorHandleAccept(n, b, s, v) ==
    /\ <<b, s, v>> \in accept  \* Sent
    /\ ~lt(b, promised[n])  \* NotBelowPromise
    /\ promised' = [promised EXCEPT ![n] = b]
    /\ voteBallot' = [voteBallot EXCEPT ![n][s] = b]
    /\ voteValue' = [voteValue EXCEPT ![n][s] = v]
    /\ accepted' = accepted \cup {<<n, b, s>>}
    /\ UNCHANGED <<first, ballot, scouting, counted, heard, heardValue, active, proposed, proposal, slot,
                   current, prepare, promise, accept, decision, snapshot, ask, told, end, log, used,
                   applied, skipped, began, voted, answered>>

\* Decides its proposal, once a majority of the slot has accepted it.
CommanderHandleAccepted(n, s, q) ==
    /\ active[n]  \* Active
    /\ majority(q, config(voters(current[n]), s))  \* Majority
    /\ \A a \in NodeID : member(a, q) => <<a, ballot[n], s>> \in accepted  \* Accepted
    /\ decision' = decision \cup {<<s, proposal[n][s]>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, prepare, promise, accept, accepted, snapshot,
                   ask, told, end, log, used, applied, skipped, began, voted, answered>>

\* Executes the decision of its slot and advances to slot s in state c. It applies the command only if that
\* is fresh.
ReplicaExecute(n, v, s, c) ==
    /\ <<slot[n], v>> \in decision  \* Decided
    /\ next(slot[n], s)  \* Next
    /\ yields(current[n], slot[n], v, c)  \* Yields
    /\ recorded(current[n], v, c)  \* Recorded
    /\ staysExpired(current[n], c)  \* StaysExpired
    /\ active[n] => voters(c) = voters(current[n])  \* Resigned
    /\ voters(c) # voters(current[n]) =>  \* Delayed
           \A t \in Slot :
               near(slot[n], t) => config(voters(c), t) = config(voters(current[n]), t)
    /\ voters(c) # voters(current[n]) =>  \* KeepsOwners
           \A a \in NodeID, b \in Ballot :
               owns(voters(current[n]), a, b) => owns(voters(c), a, b)
    /\ slot' = [slot EXCEPT ![n] = s]
    /\ current' = [current EXCEPT ![n] = c]
    /\ snapshot' = snapshot \cup {<<s, c>>}
    /\ end' = IF before(end, s) THEN s ELSE end
    /\ log' = [log EXCEPT ![s] = IF before(end, s) THEN c ELSE log[s]]
    /\ applied' = IF fresh(current[n], v) THEN applied \cup {<<slot[n], v>>} ELSE applied
    /\ skipped' = IF ~fresh(current[n], v) THEN skipped \cup {slot[n]} ELSE skipped
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, prepare, promise, accept, accepted, decision, ask, told,
                   used, began, voted, answered>>

\* Installs a snapshot of a later slot.
ReplicaHandleWelcome(n, s, c) ==
    /\ <<s, c>> \in snapshot  \* Sent
    /\ before(slot[n], s)  \* Later
    /\ active[n] => voters(c) = voters(current[n])  \* Resigned
    /\ slot' = [slot EXCEPT ![n] = s]
    /\ current' = [current EXCEPT ![n] = c]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, prepare, promise, accept, accepted, decision, snapshot, ask,
                   told, end, log, used, applied, skipped, began, voted, answered>>

\* Discards the votes below slot s. This is safe at any time, because the Acceptor then ignores a Prepare for
\* them.
AcceptorForget(n, s) ==
    /\ before(first[n], s)  \* Later
    /\ first' = [first EXCEPT ![n] = s]
    /\ voteBallot' = [voteBallot EXCEPT ![n] =
           [t \in Slot |-> IF before(t, s) THEN none ELSE voteBallot[n][t]]]
    /\ voteValue' = [voteValue EXCEPT ![n] =
           [t \in Slot |-> IF before(t, s) THEN noop ELSE voteValue[n][t]]]
    /\ UNCHANGED <<promised, ballot, scouting, counted, heard, heardValue, active, proposed, proposal,
                   slot, current, prepare, promise, accept, accepted, decision, snapshot, ask, told, end,
                   log, used, applied, skipped, began, voted, answered>>

\* Loses its volatile state, and restarts from any snapshot.
CrashRestart(n, s, c) ==
    /\ <<s, c>> \in snapshot  \* Written
    /\ scouting' = [scouting EXCEPT ![n] = FALSE]
    /\ active' = [active EXCEPT ![n] = FALSE]
    /\ slot' = [slot EXCEPT ![n] = s]
    /\ current' = [current EXCEPT ![n] = c]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, counted, heard, heardValue, proposed,
                   proposal, prepare, promise, accept, accepted, decision, snapshot, ask, told, end, log,
                   used, applied, skipped, began, voted, answered>>

\* Begins a read with an ID that was never used.
ReplicaRead(r) ==
    /\ r \notin ask  \* Unused
    /\ ask' = ask \cup {r}
    /\ began' = [began EXCEPT ![r] = end]
    /\ voted' = [voted EXCEPT ![r] =
           [a \in NodeID |-> [s \in Slot |-> hasVoted(a, s)]]]
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, prepare, promise, accept, accepted, decision,
                   snapshot, told, end, log, used, applied, skipped, answered>>

\* Reports a slot from which on it has never voted.
AcceptorHandleAsk(n, r, s) ==
    /\ r \in ask  \* Sent
    /\ ~before(s, first[n])  \* NotDiscarded
    /\ \A t \in Slot : ~before(t, s) => voteBallot[n][t] = none  \* NoVotes
    /\ told' = told \cup {<<r, n, s>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, prepare, promise, accept, accepted, decision,
                   snapshot, ask, end, log, used, applied, skipped, began, voted, answered>>

\* Answers a read from its state, once a majority of its next slot has reported no vote there.
ReplicaAnswerRead(n, r, q) ==
    /\ majority(q, config(voters(current[n]), slot[n]))  \* Majority
    /\ \A a \in NodeID :  \* CaughtUp
           member(a, q) => (\E s \in Slot : <<r, a, s>> \in told /\ ~before(slot[n], s))
    /\ answered' = answered \cup {<<r, slot[n]>>}
    /\ UNCHANGED <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue,
                   active, proposed, proposal, slot, current, prepare, promise, accept, accepted, decision,
                   snapshot, ask, told, end, log, used, applied, skipped, began, voted>>

Next ==
    \/ \E n \in NodeID, b \in Ballot : LeaderScout(n, b)
    \/ \E n \in NodeID : ScoutSendPrepare(n)
    \/ \E n \in NodeID, m \in Promise : AcceptorHandlePrepare(n, m)
    \/ \E n \in NodeID, m \in Promise : ScoutHandlePromise(n, m)
    \/ \E n \in NodeID, q \in Quorum : LeaderHandleAdopted(n, q)
    \/ \E n \in NodeID : LeaderResign(n)
    \/ \E n \in NodeID, s \in Slot, v \in Value : LeaderHandlePropose(n, s, v)
    \/ \E n \in NodeID, s \in Slot : CommanderSendAccept(n, s)
    \/ \E n \in NodeID, b \in Ballot, s \in Slot, v \in Value : AcceptorHandleAccept(n, b, s, v)
    \/ \E n \in NodeID, s \in Slot, q \in Quorum : CommanderHandleAccepted(n, s, q)
    \/ \E n \in NodeID, v \in Value, s \in Slot, c \in State : ReplicaExecute(n, v, s, c)
    \/ \E n \in NodeID, s \in Slot, c \in State : ReplicaHandleWelcome(n, s, c)
    \/ \E n \in NodeID, s \in Slot : AcceptorForget(n, s)
    \/ \E n \in NodeID, s \in Slot, c \in State : CrashRestart(n, s, c)
    \/ \E r \in ReadID : ReplicaRead(r)
    \/ \E n \in NodeID, r \in ReadID, s \in Slot : AcceptorHandleAsk(n, r, s)
    \/ \E n \in NodeID, r \in ReadID, q \in Quorum : ReplicaAnswerRead(n, r, q)

Spec == TypeOK /\ Init /\ [][Next]_vars

------------------------------------------------------------------------------
(* Assumptions about the constants *)

\* Two majorities of a configuration share a node.
QuorumsIntersect ==
    \A c \in Config, p \in Quorum, q \in Quorum :
        majority(p, c) /\ majority(q, c) => (\E a \in NodeID : member(a, p) /\ member(a, q))

\* A membership assigns a ballot to at most one node, that is, to one disk.
OneOwnerPerBallot ==
    \A c \in Voters, n \in NodeID, m \in NodeID, b \in Ballot : owns(c, n, b) /\ owns(c, m, b) => n = m

\* The next state depends only on the state, the slot and the value.
ExecutionIsDeterministic ==
    \A c \in State, s \in Slot, v \in Value, d \in State, e \in State :
        yields(c, s, v, d) /\ yields(c, s, v, e) => d = e

\* Ballots are totally ordered, and none is the lowest.
BallotsAreOrdered ==
    /\ \A b \in Ballot : ~lt(b, b)
    /\ \A b \in Ballot, c \in Ballot, d \in Ballot : lt(b, c) /\ lt(c, d) => lt(b, d)
    /\ \A b \in Ballot, c \in Ballot : lt(b, c) \/ lt(c, b) \/ b = c
    /\ \A b \in Ballot : ~lt(b, none)

\* Slots are totally ordered.
SlotsAreOrdered ==
    /\ \A s \in Slot : ~before(s, s)
    /\ \A s \in Slot, t \in Slot, u \in Slot : before(s, t) /\ before(t, u) => before(s, u)
    /\ \A s \in Slot, t \in Slot : before(s, t) \/ before(t, s) \/ s = t

\* No slot lies between a slot and the next.
NextIsSuccessor ==
    \A s \in Slot, t \in Slot, u \in Slot : next(s, t) => before(s, t) /\ ~(before(s, u) /\ before(u, t))

\* The slots near a slot include itself and all lower ones, and the window never shrinks.
NearIsWindow ==
    /\ \A s \in Slot : near(s, s)
    /\ \A s \in Slot, t \in Slot, u \in Slot : near(s, u) /\ before(t, u) => near(s, t)
    /\ \A s \in Slot, t \in Slot, u \in Slot : near(s, u) /\ before(s, t) => near(t, u)

\* Sequence numbers are totally ordered, and zero is the lowest.
SeqsAreOrdered ==
    /\ \A i \in SeqNo : ~older(i, i)
    /\ \A i \in SeqNo, j \in SeqNo, k \in SeqNo : older(i, j) /\ older(j, k) => older(i, k)
    /\ \A i \in SeqNo, j \in SeqNo : older(i, j) \/ older(j, i) \/ i = j
    /\ \A i \in SeqNo : ~older(i, zero)

Axioms ==
    /\ QuorumsIntersect
    /\ OneOwnerPerBallot
    /\ ExecutionIsDeterministic
    /\ BallotsAreOrdered
    /\ SlotsAreOrdered
    /\ NextIsSuccessor
    /\ NearIsWindow
    /\ SeqsAreOrdered

------------------------------------------------------------------------------
(* The inductive invariant *)

\* A node in phase 1 or 2 has started its ballot, and is in one phase only.
LeaderUsedBallot ==
    \A n \in NodeID : (scouting[n] \/ active[n] => <<n, ballot[n]>> \in used) /\ ~(scouting[n] /\ active[n])

\* A node uses only ballots that the log assigns to it, and has stored the highest.
UsedBallotIsDurable ==
    \A n \in NodeID, b \in Ballot :
        <<n, b>> \in used => owns(voters(log[end]), n, b) /\ b # none /\ ~lt(ballot[n], b)

\* Some node has started the ballot of each Prepare.
PrepareIsOwned == \A b \in Ballot, s \in Slot : <<b, s>> \in prepare => (\E n \in NodeID : <<n, b>> \in used)

\* Some node has started the ballot of each Accept.
AcceptIsOwned ==
    \A b \in Ballot, s \in Slot, v \in Value : <<b, s, v>> \in accept => (\E n \in NodeID : <<n, b>> \in used)

\* Nothing is proposed in a ballot during its phase 1.
ScoutProposesNothing ==
    \A n \in NodeID, s \in Slot, v \in Value : scouting[n] => <<ballot[n], s, v>> \notin accept

\* A Promise answers a Prepare.
PromiseAnswersPrepare == \A m \in Promise : m \in promise => <<of(m), asked(m)>> \in prepare

\* An Acceptor never falls below a ballot that it has promised.
PromiseIsKept == \A m \in Promise : m \in promise => ~lt(promised[from(m)], of(m))

\* In each requested slot, a Promise reports the highest vote of its sender below the promised ballot, or a
\* higher one.
PromiseReportsVotes ==
    \A m \in Promise, b \in Ballot, s \in Slot :
        m \in promise /\ <<from(m), b, s>> \in accepted /\ lt(b, of(m)) /\ ~before(s, asked(m)) =>
            ~lt(reports(m, s), b)

\* Each vote in a Promise was proposed.
PromiseReportsProposals ==
    \A m \in Promise, s \in Slot :
        m \in promise /\ reports(m, s) # none => <<reports(m, s), s, reportsValue(m, s)>> \in accept

\* Each vote that an Acceptor stores was proposed.
VoteWasProposed ==
    \A n \in NodeID, s \in Slot :
        voteBallot[n][s] # none => <<voteBallot[n][s], s, voteValue[n][s]>> \in accept

\* An Accepted answers an Accept.
AcceptedWasProposed ==
    \A n \in NodeID, b \in Ballot, s \in Slot :
        <<n, b, s>> \in accepted => (\E v \in Value : <<b, s, v>> \in accept)

\* An Acceptor stores its highest vote in each slot that it has not discarded.
VoteIsHighest ==
    \A n \in NodeID, b \in Ballot, s \in Slot :
        <<n, b, s>> \in accepted /\ ~before(s, first[n]) => ~lt(voteBallot[n][s], b)

\* No Acceptor has voted above its promise.
PromiseCoversVotes ==
    \A n \in NodeID, b \in Ballot, s \in Slot : <<n, b, s>> \in accepted => ~lt(promised[n], b)

\* During phase 1, each Prepare of the ballot asks for all slots that the node has not executed.
PrepareCoversUnexecuted ==
    \A n \in NodeID, s \in Slot : scouting[n] /\ <<ballot[n], s>> \in prepare => ~before(slot[n], s)

\* Each node that a Scout has counted has promised its ballot.
ScoutCountsPromises ==
    \A n \in NodeID, a \in NodeID : scouting[n] /\ counted[n][a] => ~lt(promised[a], ballot[n])

\* In each unexecuted slot, a Scout knows the highest vote of the counted nodes below its ballot, or a higher
\* one.
ScoutHeardVotes ==
    \A n \in NodeID, a \in NodeID, b \in Ballot, s \in Slot :
        scouting[n] /\ counted[n][a] /\ <<a, b, s>> \in accepted /\ lt(b, ballot[n]) /\ ~before(s, slot[n]) =>
            ~lt(heard[n][s], b)

\* Each vote that a Scout knows was proposed.
ScoutHeardProposals ==
    \A n \in NodeID, s \in Slot :
        scouting[n] /\ heard[n][s] # none => <<heard[n][s], s, heardValue[n][s]>> \in accept

\* Each Accept of a leader carries its proposal, for a slot whose configuration it knows.
LeaderKeepsProposals ==
    \A n \in NodeID, s \in Slot, v \in Value :
        active[n] /\ <<ballot[n], s, v>> \in accept =>
            proposed[n][s] /\ proposal[n][s] = v /\ near(slot[n], s)

\* Where a leader may still propose any value, all lower ballots are closed.
FreeSlotIsSafe ==
    \A n \in NodeID, s \in Slot, b \in Ballot :
        active[n] /\ ~proposed[n][s] /\ ~before(s, slot[n]) /\ lt(none, b) /\ lt(b, ballot[n]) =>
            closed(voters(current[n]), b, s)

\* Where a leader has a proposal, each lower ballot has proposed the same value or is closed.
ProposalIsSafe ==
    \A n \in NodeID, s \in Slot, b \in Ballot :
        active[n] /\ proposed[n][s] /\ lt(none, b) /\ lt(b, ballot[n]) =>
            <<b, s, proposal[n][s]>> \in accept \/ closed(voters(current[n]), b, s) \/ over(b, s)

\* A ballot proposes one value for a slot.
OneValuePerBallot ==
    \A b \in Ballot, s \in Slot, v \in Value, w \in Value :
        <<b, s, v>> \in accept /\ <<b, s, w>> \in accept => v = w

\* When a value is proposed, each lower ballot has proposed the same value or is closed.
AcceptIsSafe ==
    \A b \in Ballot, c \in Ballot, s \in Slot, v \in Value :
        <<c, s, v>> \in accept /\ lt(none, b) /\ lt(b, c) /\ <<b, s, v>> \notin accept => over(b, s)

\* A majority of the slot has accepted each decision in one ballot.
DecisionIsChosen ==
    \A s \in Slot, v \in Value :
        <<s, v>> \in decision =>
            \E b \in Ballot, q \in Quorum :
                /\ <<b, s, v>> \in accept
                /\ majority(q, config(voters(log[end]), s))
                /\ \A a \in NodeID : member(a, q) => <<a, b, s>> \in accepted

\* The log has fixed the configuration of each slot that has an Accept.
ConfigIsKnown == \A b \in Ballot, s \in Slot, v \in Value : <<b, s, v>> \in accept => near(end, s)

\* There is one snapshot for each slot up to the end of the log.
SnapshotsFollowLog == \A s \in Slot, c \in State : (<<s, c>> \in snapshot) = (c = log[s] /\ ~before(end, s))

\* The state of a Replica is the snapshot of its slot.
ReplicaFollowsLog == \A n \in NodeID : <<slot[n], current[n]>> \in snapshot

\* Each state in the log results from the previous state and the decision between them.
LogFollowsDecisions ==
    \A s \in Slot, t \in Slot :
        next(s, t) /\ ~before(end, t) =>
            \E v \in Value : <<s, v>> \in decision /\ yields(log[s], s, v, log[t])

\* A configuration never changes once the log has fixed it.
ConfigsStay ==
    \A s \in Slot, t \in Slot :
        ~before(end, s) /\ near(s, t) => config(voters(log[s]), t) = config(voters(log[end]), t)

\* A ballot never changes its owner.
OwnersStay ==
    \A s \in Slot, n \in NodeID, b \in Ballot :
        ~before(end, s) /\ owns(voters(log[s]), n, b) => owns(voters(log[end]), n, b)

\* Each slot below the end of the log is decided. If the decision is fresh there, it was applied and never
\* skipped.
ExecutedIsDecided ==
    \A s \in Slot :
        before(s, end) =>
            \E v \in Value :
                <<s, v>> \in decision /\ (fresh(log[s], v) => <<s, v>> \in applied /\ s \notin skipped)

\* A Replica applies the decision of a slot only if it is fresh in the state of that slot.
AppliedIsFresh ==
    \A s \in Slot, v \in Value :
        <<s, v>> \in applied => before(s, end) /\ <<s, v>> \in decision /\ fresh(log[s], v)

\* Only executed slots are skipped.
SkippedIsExecuted == \A s \in Slot : s \in skipped => before(s, end)

\* Once a command is applied, neither it nor an earlier one of its client is fresh again.
AppliedStaysApplied ==
    \A s \in Slot, t \in Slot, v \in Value :
        <<s, v>> \in applied /\ before(s, t) /\ ~before(end, t) =>
            \/ ~older(session(log[t], client(v)), seq(v))
            \/ session(log[t], client(v)) = zero /\ expired(log[t], client(v))

\* An Acceptor that had voted in a slot when a read began still has a vote there, or has discarded the slot.
VotesStay == \A r \in ReadID, n \in NodeID, s \in Slot : r \in ask /\ voted[r][n][s] => hasVoted(n, s)

\* A Told answers an Ask, with a slot above all in which its sender had voted when the read began.
ToldIsAboveVotes ==
    \A r \in ReadID, n \in NodeID, s \in Slot, t \in Slot :
        <<r, n, t>> \in told => r \in ask /\ (voted[r][n][s] => before(s, t))

\* When a read began, a majority had voted in each executed slot.
ReadMeetsVotes ==
    \A r \in ReadID, s \in Slot :
        r \in ask /\ before(s, began[r]) =>
            /\ before(s, end)
            /\ \E q \in Quorum :
                   /\ majority(q, config(voters(log[end]), s))
                   /\ \A a \in NodeID : member(a, q) => voted[r][a][s]

\* A read is answered after it began, at or above the slot where the log ended then.
AnswerIsCurrent == \A r \in ReadID, s \in Slot : <<r, s>> \in answered => r \in ask /\ ~before(s, began[r])

Inv ==
    /\ LeaderUsedBallot
    /\ UsedBallotIsDurable
    /\ PrepareIsOwned
    /\ AcceptIsOwned
    /\ ScoutProposesNothing
    /\ PromiseAnswersPrepare
    /\ PromiseIsKept
    /\ PromiseReportsVotes
    /\ PromiseReportsProposals
    /\ VoteWasProposed
    /\ AcceptedWasProposed
    /\ VoteIsHighest
    /\ PromiseCoversVotes
    /\ PrepareCoversUnexecuted
    /\ ScoutCountsPromises
    /\ ScoutHeardVotes
    /\ ScoutHeardProposals
    /\ LeaderKeepsProposals
    /\ FreeSlotIsSafe
    /\ ProposalIsSafe
    /\ OneValuePerBallot
    /\ AcceptIsSafe
    /\ DecisionIsChosen
    /\ ConfigIsKnown
    /\ SnapshotsFollowLog
    /\ ReplicaFollowsLog
    /\ LogFollowsDecisions
    /\ ConfigsStay
    /\ OwnersStay
    /\ ExecutedIsDecided
    /\ AppliedIsFresh
    /\ SkippedIsExecuted
    /\ AppliedStaysApplied
    /\ VotesStay
    /\ ToldIsAboveVotes
    /\ ReadMeetsVotes
    /\ AnswerIsCurrent

------------------------------------------------------------------------------
(* What it implies *)

\* A slot decides at most one value.
Agreement == \A s \in Slot, v \in Value, w \in Value : <<s, v>> \in decision /\ <<s, w>> \in decision => v = w

\* Replicas at the same slot are in the same state.
SameState == \A n \in NodeID, m \in NodeID : slot[n] = slot[m] => current[n] = current[m]

\* A command is applied only in a slot that decided it, after all lower slots are decided, and no Replica
\* skips that slot.
InOrder ==
    \A s \in Slot, v \in Value :
        <<s, v>> \in applied =>
            /\ <<s, v>> \in decision
            /\ s \notin skipped
            /\ \A t \in Slot : before(t, s) => (\E w \in Value : <<t, w>> \in decision)

\* The commands of a client are applied with strictly increasing sequence numbers, so none is applied twice.
AtMostOnce ==
    \A s \in Slot, t \in Slot, v \in Value, w \in Value :
        <<s, v>> \in applied /\ <<t, w>> \in applied /\ before(s, t) /\ client(v) = client(w) =>
            older(seq(v), seq(w))

\* A read observes every slot that any Replica had executed when the read began.
NoStaleRead == \A r \in ReadID, s \in Slot : <<r, s>> \in answered => ~before(s, began[r])

Safety ==
    /\ Agreement
    /\ SameState
    /\ InOrder
    /\ AtMostOnce
    /\ NoStaleRead

THEOREM Axioms => (Spec => []Inv)
THEOREM Axioms /\ TypeOK /\ Inv => Safety
==============================================================================
