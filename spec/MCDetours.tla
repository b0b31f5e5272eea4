------------------------------ MODULE MCDetours ------------------------------
(***************************************************************************)
(* Some rules matter only after a long run, such as one in which a leader  *)
(* installs a snapshot, or a replaced disk returns. A search of all runs   *)
(* of that length would take hours. So each of these models follows one    *)
(* script, and tries detours along it: single steps of any kind, such as a *)
(* crash, or the arrival of any message that was ever sent.                *)
(*                                                                         *)
(* A run ends with its detour. That is enough for most mistakes, because   *)
(* Argument.tla and the properties below reject the first step that is not *)
(* justified, long before it does harm. These models use no reduction.     *)
(***************************************************************************)
EXTENDS MCLog, MCArgument

CONSTANT Script \* a sequence of acts

VARIABLES
    acts,     \* the number of acts that have begun
    pending,  \* the messages that the current act has yet to deliver
    lastNode, \* the node that took the last step
    strayed   \* whether that step was a detour

-----------------------------------------------------------------------------
(* Acts                                                                     *)

\* An act begins with one step of a node. It then delivers what the nodes in `among` send to each
\* other, until they fall silent. Of the types in `late`, it delivers only what a node sends to
\* itself. All messages stay in the network, for detours and for later acts.
Act(kind, n, among) == [kind |-> kind, node |-> n, among |-> among, late |-> {}]
Delaying(types, act) == [act EXCEPT !.late = types]

CallAt(n, client, seq, among) == [command |-> [clientID |-> client, seq |-> seq]] @@ Act("Invoke", n, among)

\* Begins with no step, but with all messages of a type that were ever sent to node n.
Redeliver(type, n, among) == [type |-> type] @@ Act("Redeliver", n, among)

Passes(act, m) == {m.from, m.to} \subseteq act.among /\ (m.type \in act.late => m.from = m.to)

FirstStep(act) ==
    LET n == act.node IN
    CASE act.kind = "Invoke"      -> Step(n, NodeInvoke(Node(n), act.command))
      [] act.kind = "Read"        -> Read(n) /\ \A r \in Reads : FreshRead(n, r) => replica'[n].reading <= r
      [] act.kind = "Remove"      -> Remove(n)
      [] act.kind = "Campaign"    -> FireReplicaCampaign(n)
      [] act.kind = "SendPrepare" -> FireScoutSendPrepare(n)
      [] act.kind = "AskMissing"  -> FireReplicaAskMissing(n)
      [] act.kind = "Checkpoint"  -> FireReplicaWriteCheckpoint(n) /\ disk'[n].slot = replica[n].slot
      [] act.kind = "Crash"       -> CrashRestart(n)
      [] act.kind = "Wipe"        -> WipeRestart(n)
      [] act.kind = "Return"      -> ReturnRestart(n)
      [] act.kind = "Redeliver"   -> UNCHANGED vars

FirstMessages(act) ==
    IF act.kind = "Redeliver" THEN {m \in msgs : m.type = act.type /\ m.to = act.node} ELSE msgs' \ msgs

-----------------------------------------------------------------------------
(* The steps                                                                *)

DetoursInit == LogMembersInit /\ acts = 0 /\ pending = {} /\ lastNode = Nobody /\ strayed = FALSE

\* A changed protocol may not allow the first step. The script then goes on without it.
BeginsAct ==
    /\ ~strayed /\ pending = {} /\ acts < Len(Script)
    /\ \E act \in {Script[acts + 1]} :
        /\ IF ENABLED FirstStep(act) THEN FirstStep(act) ELSE UNCHANGED vars
        /\ pending' = {m \in FirstMessages(act) : Passes(act, m)}
        /\ lastNode' = act.node
    /\ acts' = acts + 1 /\ UNCHANGED strayed /\ LookOn

ContinuesAct ==
    /\ ~strayed /\ pending # {}
    /\ \E m \in {CHOOSE m \in pending : TRUE} : \E x \in {NodeReceive(Node(m.to), m)} :
        /\ Step(m.to, x)
        /\ pending' = (pending \ {m}) \cup {sent \in x.out : Passes(Script[acts], sent)}
        /\ lastNode' = m.to
    /\ UNCHANGED <<acts, strayed>> /\ LookOn

Receives(n) == \E m \in msgs : m.to = n /\ Step(n, NodeReceive(Node(n), m))

\* Within an act, only the node that has just changed can do anything new.
TakesDetour ==
    /\ ~strayed
    /\ IF pending = {} THEN Next ELSE Receives(lastNode) \/ CrashRestart(lastNode)
    /\ vars' # vars
    /\ strayed' = TRUE /\ UNCHANGED <<acts, pending, lastNode>> /\ LookOn

DetoursNext == BeginsAct \/ ContinuesAct \/ TakesDetour

-----------------------------------------------------------------------------
(* The scripts                                                              *)

LeadersScript == <<
    Act("Read", 1, {1, 2, 3}),
    \* N1 is elected without N3, and is the only one to vote for its command.
    Delaying({"Accept"}, CallAt(1, 1, 1, {1, 2})),
    \* N2 takes over, and decides another command in that slot. N1 must not read its own state now.
    Act("Campaign", 2, {2, 3}),
    CallAt(2, 2, 1, {2, 3}),
    Act("Read", 1, {1}),
    Redeliver("Told", 1, {1, 2, 3}),
    \* N1 learns the decision, and goes on leading alone.
    Redeliver("Decision", 1, {1, 2}),
    \* A client repeats its first command after its second.
    CallAt(2, 2, 2, {2, 3}),
    CallAt(2, 2, 1, {2, 3}),
    \* Slot 3 gets the votes of a quorum, but nobody knows that. N2 compacts the slots before it.
    Delaying({"Accepted"}, CallAt(3, 3, 1, {2, 3})),
    Act("Checkpoint", 2, {}),
    \* N1 is preempted. When it campaigns again, it gets a snapshot, and then finds the vote of slot 3.
    Redeliver("Accept", 3, {1, 3}),
    Act("Campaign", 1, {1, 2}),
    Act("SendPrepare", 1, {1, 3}),
    \* Its own command has now evicted the other sessions.
    CallAt(1, 2, 2, {1, 3}),
    Act("Checkpoint", 1, {}),
    \* N3 crashes before its own Acceptor has promised its ballot.
    Act("Campaign", 3, {}),
    Act("Crash", 3, {})
>>

MembersScript == <<
    Act("Campaign", 1, {1, 2}),
    \* N3 loses its disk, and slot 1 gives its vote to the new one. That disk does not count in slot 2.
    Act("Wipe", 3, {1, 3}),
    Delaying({"Prepare"}, Act("AskMissing", 3, {1, 2, 3})),
    Act("Read", 1, {1, 3}),
    \* The change takes effect, and its proposal arrives again.
    Redeliver("Prepare", 2, {1, 2}),
    Delaying({"Prepare"}, Redeliver("Propose", 1, {1, 2, 3})),
    \* The first disk returns. It responds to a read, and votes in slot 3.
    Act("Return", 3, {}),
    Act("Read", 1, {1, 3}),
    CallAt(1, 1, 1, {1, 3}),
    \* Slot 4 is to remove N2, and the voters of slot 5 are unknown yet.
    Act("Remove", 1, {1}),
    CallAt(1, 2, 1, {1}),
    \* Once the removal is decided, N1 cannot lead with the promise of N2, nor with that of the first disk.
    Redeliver("Accept", 2, {1, 2}),
    Redeliver("Prepare", 3, {1, 3}),
    \* The node that has bootstrapped the cluster loses its disk.
    Act("Wipe", 1, {})
>>

ManyBallots == <<5, 5, 5>>

-----------------------------------------------------------------------------
(* Properties that need the whole past of a run                             *)

\* Each Replica, checkpoint and snapshot has the state that results from the slots below its own.
CopiesAreExact ==
    LET exact(slot, state) == slot \in DOMAIN results /\ state = results[slot] IN
    /\ \A n \in Members :
        /\ exact(replica[n].slot, [field \in {"machine", "sessions", "voters"} |-> replica[n][field]])
        /\ exact(disk[n].slot, disk[n].state)
    /\ \A m \in msgs : m.type = "Welcome" => exact(m.slot, m.state)

\* The disk of each member of slot s.
SeatedDisks(voters, s) == [a \in Seats(voters, s) |-> voters[a][InForce(voters[a], s)].disk]

\* No decision changes the voters of a slot in which a leader may have proposed already.
KnownVotersStay ==
    \A t \in DOMAIN results : \A s \in t .. t + Alpha - 1 :
        SeatedDisks(results[t].voters, s) = SeatedDisks(results[Len(results)].voters, s)

\* A membership change that is decided twice takes effect once. Each member begins with one entry.
ChangedOnce ==
    \A n \in Members, a \in Nodes :
        TurnOf(replica[n].voters, a)
            <= 1 + Cardinality({p \in {chosen[s] : s \in DOMAIN chosen} : p.clientID = 0 /\ p.caller = a})

\* The members of slot s that have sent one of the responses from the disk that votes there.
\* Node n needs no message from itself.
Backers(n, s, responses) ==
    LET disks == SeatedDisks(replica[n].voters, s) IN
    {a \in DOMAIN disks : a = n \/ \E m \in responses : m.from = a /\ m.disk = disks[a]}

Responses(type, b) == {m \in msgs : m.type = type /\ m.ballotNum = b}

\* Unlike Argument.tla, these two do not give a member that runs on another disk the benefit of the doubt.
LeadersAreBacked ==
    \A n \in Leaders : leader[n].active => \A s \in Turns(replica[n].voters, replica[n].slot) :
        IsPhase1Quorum(Backers(n, s, Responses("Promise", leader[n].ballotNum)), Seats(replica[n].voters, s))

DecisionsAreBacked ==
    [][\A n \in Nodes : \A s \in DOMAIN commanders[n] \cap (DOMAIN chosen' \ DOMAIN chosen) :
        s \notin DOMAIN commanders'[n] =>
            LET votes == {m \in Responses("Accepted", commanders[n][s].ballotNum) : m.slot = s}
            IN  IsPhase2Quorum(Backers(n, s, votes), Seats(replica[n].voters, s))]_vars
=============================================================================
