------------------------------ MODULE Replica -------------------------------
(***************************************************************************)
(* The Replica proposes its clients' commands, and executes the decided    *)
(* slots in order. Paxos gives all Replicas the same decisions, so they    *)
(* pass through the same states.                                           *)
(***************************************************************************)
EXTENDS Following, Sessions

ReplicaDecided(x, slot) == slot < x.replica.slot \/ slot \in DOMAIN x.replica.decisions

\* The node knows that the slot decided something other than p.
ReplicaDecidedOther(x, slot, p) == slot \in DOMAIN x.replica.decisions /\ x.replica.decisions[slot] # p

-----------------------------------------------------------------------------
(* Proposing                                                               *)

ReplicaSendPropose(x, slot, p) ==
    SendAll(x, {[type |-> "Propose", from |-> x.self, to |-> a, slot |-> slot, proposal |-> p]
                : a \in IF Follow THEN {x.replica.leader} ELSE Candidates})

\* The slot after all that the node knows to be in use. The Replica and the Leader both allocate
\* here, so that the Replica does not choose a slot that the Leader has given away.
ReplicaFreeSlot(x) ==
    IF x.leader # None /\ x.leader.active THEN Max(x.replica.nextSlot, Last(x.leader.proposals) + 1)
    ELSE x.replica.nextSlot

\* A slot of the table has the same request as p, possibly through another node.
ContainsRequest(table, p) ==
    \E s \in DOMAIN table : (IF p.clientID = 0 THEN table[s] ELSE [table[s] EXCEPT !.caller = p.caller]) = p

\* The same request already has a slot that is not executed.
LeaderCommands(x, p) ==
    ContainsRequest(x.leader.proposals, p) \/ ContainsRequest(From(x.replica.decisions, x.replica.slot), p)

\* The command is decided behind a gap, and gets its response once that is filled.
ReplicaAwaitsExecution(x, p) == p.clientID # 0 /\ ContainsRequest(From(x.replica.decisions, x.replica.slot), p)

\* The slot for a new proposal. A request that the Leader already has skips no slots, because the
\* Leader recognizes a copy only if its slot is taken.
ReplicaSlotFor(x, p) ==
    IF ReplicaFreeSlot(x) > x.replica.nextSlot /\ LeaderCommands(x, p) THEN x.replica.nextSlot ELSE ReplicaFreeSlot(x)

\* Proposes p to the leader, for the slot that it was last proposed for, or else for a new one if
\* it needs one.
ReplicaPropose(x, p) ==
    LET mine == {s \in DOMAIN x.replica.proposals : x.replica.proposals[s] = p} IN
    IF mine # {}
    THEN ReplicaSendPropose(x, Lowest(mine), p)
    ELSE IF ReplicaAwaitsExecution(x, p) THEN x
    ELSE LET slot == ReplicaSlotFor(x, p) IN
         ReplicaSendPropose([x EXCEPT !.replica.proposals = Put(@, slot, p), !.replica.nextSlot = slot + 1], slot, p)

\* Proposes p, or responds to it if it was already executed.
ReplicaRequest(x, p) == IF ReplicaExecuted(x, p) THEN ReplicaAnswer(x, p) ELSE ReplicaPropose(x, p)

ReplicaHandleInvoke(x, m) == ReplicaRequest(x, CommandProposal(m.caller, m))

\* Submits a command to the node's own Replica.
RequesterSendInvoke(x, c) ==
    IF x.replica = None THEN x
    ELSE ReplicaHandleInvoke(x, [caller |-> x.self, clientID |-> c.clientID, seq |-> c.seq])

\* Starts a Requester for a client's command.
NodeInvoke(x, c) == RequesterSendInvoke([x EXCEPT !.requester = @ \cup {c}], c)

-----------------------------------------------------------------------------
(* Executing                                                               *)

\* Executes the lowest unexecuted slot, unless its command has already taken effect.
ReplicaExecute(x) ==
    LET slot == x.replica.slot
        p == x.replica.decisions[slot]
        session == [seq |-> p.seq, slot |-> slot]
    IN  CASE p = NoopProposal -> x
          [] p # NoopProposal /\ ReplicaExecuted(x, p) -> ReplicaAnswer(x, p)
          [] p.clientID = 0 /\ ~ReplicaExecuted(x, p) -> [x EXCEPT !.replica.voters = ReplicaVoters(x, p)]
          [] OTHER -> ReplicaAnswer([x EXCEPT !.replica.sessions = SessionsKeep(Put(@, p.clientID, session)),
                                              !.replica.machine = Append(@, [clientID |-> p.clientID, seq |-> p.seq])], p)

\* Stores a vote, and the slot below which the Acceptor's entries are decisions.
AcceptorWrite(x, slot, vote, decided) ==
    [x EXCEPT !.acceptor.accepted = Put(@, slot, vote), !.acceptor.decided = decided]

\* Stores a slot's decision unless the Acceptor's vote already matches it, so that the decision
\* survives a crash. All lower slots are executed.
AcceptorLearn(x, slot, p) ==
    IF slot \in DOMAIN x.acceptor.accepted /\ x.acceptor.accepted[slot].proposal = p THEN x
    ELSE AcceptorWrite(x, slot, [ballotNum |-> NullBallot, proposal |-> p], slot + 1)

\* Makes a slot's decision durable. A learner writes the record that an Acceptor would.
NodeStoreDecision(x, slot, p) ==
    IF x.acceptor # None THEN AcceptorLearn(x, slot, p)
    ELSE [x EXCEPT !.disk.log.accepted = Put(@, slot, [ballotNum |-> NullBallot, proposal |-> p]),
                   !.disk.log.decided = slot + 1]

RECURSIVE ReplicaExecuteAll(_)
\* Stops at the first slot whose decision is unknown, because later commands may depend on it.
ReplicaExecuteAll(x) ==
    LET slot == x.replica.slot
        learn(y) == NodeStoreDecision(y, slot, x.replica.decisions[slot])
        next(y) == ReplicaExecuteAll([y EXCEPT !.replica.slot = slot + 1])
    IN  IF slot \notin DOMAIN x.replica.decisions THEN x
        ELSE Once(next, Once(learn, Once(ReplicaExecute, x)))

\* Stores a decision, executes all consecutive decided slots, and proposes again a command that lost
\* the slot. On a conflicting decision, Go panics; here Agreement is violated.
ReplicaHandleDecision(x, m) ==
    LET r == x.replica
        stored == [x EXCEPT !.replica.decisions = Put(@, m.slot, m.proposal),
                            !.replica.nextSlot = Max(@, m.slot + 1)]
        retry(y) == IF m.slot \in DOMAIN r.proposals /\ r.proposals[m.slot] # m.proposal
                    THEN ReplicaRequest(y, r.proposals[m.slot]) ELSE y
    IN  IF m.slot \in DOMAIN r.decisions \/ m.slot < r.slot
        THEN x
        ELSE retry([ReplicaExecuteAll(stored) EXCEPT !.replica.proposals = Take(@, m.slot)])
=============================================================================
