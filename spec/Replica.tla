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

\* Proposes p to the leader, for the slot that it was last proposed for, or else for the next slot
\* that seems unused.
ReplicaPropose(x, p) ==
    LET mine == {s \in DOMAIN x.replica.proposals : x.replica.proposals[s] = p} IN
    IF mine # {}
    THEN ReplicaSendPropose(x, Lowest(mine), p)
    ELSE LET slot == x.replica.nextSlot IN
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
        taken == [ReplicaExecuteAll(stored) EXCEPT !.replica.proposals = Take(@, m.slot)]
    IN  IF m.slot \in DOMAIN r.decisions \/ m.slot < r.slot
        THEN x
        ELSE IF m.slot \in DOMAIN r.proposals /\ r.proposals[m.slot] # m.proposal
        THEN ReplicaRequest(taken, r.proposals[m.slot])
        ELSE taken
=============================================================================
