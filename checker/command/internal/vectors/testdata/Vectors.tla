------------------------------- MODULE Vectors -------------------------------
(***************************************************************************)
(* What a test vector means: see docs/verify/port.md. Each vector is an    *)
(* initial state. TLC prints its number if the vector's operator gives its *)
(* result, and an action of MultiPaxos allows that step.                   *)
(***************************************************************************)
EXTENDS MultiPaxos, TLC

CONSTANTS LastVector, Vector(_)
VARIABLE at

Field(r, f, default) == IF f \in DOMAIN r THEN r[f] ELSE default

Before(v) == v.pre @@ [batch |-> Field(v.choice, "batch", LongestAnswer), out |-> {}, answers |-> {}]
After(v) == [out |-> v.out, answers |-> v.answers] @@ v.post @@ Before(v)

Result(x, operator, input, choice) ==
    CASE operator = "NodeReceive" ->
            LET y == NodeReceive(x, input.m) IN
            IF Field(choice, "keepRoute", FALSE) /\ ReplicaWaits(y) THEN ReplicaKeepRoute(x, y) ELSE y
      [] operator = "ReplicaCampaign" -> ReplicaCampaign(x)
      [] operator = "ScoutSendPrepare" -> ScoutSendPrepare(x)
      [] operator = "CommanderSendAccept" -> CommanderSendAccept(x, input.slot)
      [] operator = "LeaderSendActive" -> LeaderSendActive(x)
      [] operator = "LeaderRepeatDecisions" -> LeaderRepeatDecisions(x)
      [] operator = "NodeInvoke" -> NodeInvoke(x, input.c)
      [] operator = "RequesterSendInvoke" -> RequesterSendInvoke(x, input.c)
      [] operator = "Cancel" -> [x EXCEPT !.requester = @ \ {input.c}]
      [] operator = "ReplicaFollowNext" -> ReplicaFollow(ReplicaFollowNext(x), choice.peer)
      [] operator = "ReplicaAskMissing" -> IF choice.deferVote THEN ReplicaAskDecision(x) ELSE ReplicaAskMissing(x)
      [] operator = "ReplicaFillGap" -> IF ReplicaMayHaveGap(x) THEN ReplicaFillGap(x) ELSE x
      [] operator = "StartedNode" ->
            LET y == StartedNode(x.self, x.disk, x.acceptor, input.founds) IN
            IF y.bootstrap # None THEN BootstrapAsk([y EXCEPT !.out = {}], choice.peer)
            ELSE IF choice.resign \/ ResignChoices(y) = {y} THEN y
            ELSE ReplicaFollow(y, y.self)
      [] operator = "ReplicaWriteCheckpoint" ->
            ReplicaCompact(x, choice.slot, choice.window, ReplicaStateBelow(x, choice.slot))
      [] operator = "ReplicaRead" -> ReplicaRead(x, input.number)
      [] operator = "ReplicaAskAhead" -> ReplicaAskAhead(x, input.number)
      [] operator = "ReplicaSendAsk" -> ReplicaSendAsk(x)
      [] operator = "ReplicaRemove" -> ReplicaRemove(x, input.node)
      [] operator = "BootstrapSendJoin" -> BootstrapAsk(x, choice.peer)

\* The disjunct of Next for an operator. Trying all of Next would take much longer.
Action(n, operator, input) ==
    CASE operator = "NodeReceive" ->
            \/ ReceivePropose(n) \/ ReceivePrepare(n) \/ ReceivePromise(n) \/ ReceiveAccept(n)
            \/ ReceiveAccepted(n) \/ ReceivePreempted(n) \/ ReceiveDecision(n) \/ ReceiveActive(n)
            \/ ReceiveJoin(n) \/ ReceiveWelcome(n) \/ ReceiveAsk(n) \/ ReceiveTold(n)
      [] operator = "ReplicaCampaign" -> FireReplicaCampaign(n)
      [] operator = "ScoutSendPrepare" -> FireScoutSendPrepare(n)
      [] operator = "CommanderSendAccept" -> FireCommanderSendAccept(n)
      [] operator = "LeaderSendActive" -> FireLeaderSendActive(n)
      [] operator = "LeaderRepeatDecisions" -> FireLeaderRepeatDecisions(n)
      [] operator = "NodeInvoke" -> Invoke(n)
      [] operator = "RequesterSendInvoke" -> FireRequesterSendInvoke(n)
      [] operator = "Cancel" -> Cancel(n)
      [] operator = "ReplicaFollowNext" -> FireReplicaFollowNext(n)
      [] operator = "ReplicaAskMissing" -> FireReplicaAskMissing(n)
      [] operator = "ReplicaFillGap" -> FireReplicaFillGap(n) \/ UNCHANGED vars
      \* Any node may be the Founder here, on a disk with any ID.
      [] operator = "StartedNode" ->
            IF input.founds THEN disk[n].slot = 0 /\ UNCHANGED <<shelved, crashes>> ELSE CrashRestart(n)
      [] operator = "ReplicaWriteCheckpoint" -> FireReplicaWriteCheckpoint(n)
      [] operator = "ReplicaRead" -> Read(n)
      [] operator = "ReplicaAskAhead" -> AskAhead(n)
      [] operator = "ReplicaSendAsk" -> FireReplicaSendAsk(n)
      [] operator = "ReplicaRemove" -> Remove(n)
      [] operator = "BootstrapSendJoin" -> FireBootstrapSendJoin(n)

\* The other nodes play no role, and only the vector's message is in flight.
VectorInit ==
    /\ at \in 1 .. LastVector
    /\ LET v == Vector(at)
           of(f) == [n \in Nodes |-> IF n = v.pre.self THEN v.pre[f] ELSE StoppedNode(n, FormattedDisk(n))[f]]
       IN  /\ acceptor = of("acceptor") /\ replica = of("replica") /\ leader = of("leader")
           /\ scout = of("scout") /\ commanders = of("commanders") /\ requester = of("requester")
           /\ bootstrap = of("bootstrap") /\ seed = of("seed") /\ disk = of("disk")
           /\ msgs = IF "m" \in DOMAIN v.input THEN {v.input.m} ELSE {}
    /\ shelved = [n \in Nodes |-> Empty] /\ answers = {} /\ crashes = 0

VectorNext ==
    \E v \in {Vector(at)} : \E x \in {Before(v)}, y \in {After(v)} :
        /\ Result(x, v.operator, v.input, v.choice) = y
        /\ Action(x.self, v.operator, v.input)
        /\ Become(x.self, y)
        /\ PrintT(<<"step", at>>)
        /\ UNCHANGED at

Place == at
=============================================================================
