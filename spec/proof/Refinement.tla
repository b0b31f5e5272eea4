----------------------------- MODULE Refinement -----------------------------
(***************************************************************************)
(* MultiPaxos refines Core, the system that z3 proved safe in release 4.   *)
(* This module is frozen: it keeps the configurations of that release      *)
(* working. The proof of the Go code has replaced it.                      *)
(*                                                                         *)
(* One step of MultiPaxos may be several steps of Core, and Core remembers *)
(* more. So this module runs both side by side. A step of MultiPaxos fills *)
(* `todo` with actions of Core, which are then taken one by one while      *)
(* MultiPaxos stutters. Every step here is a step of each specification,   *)
(* or leaves its variables unchanged. The refinement holds if Core is      *)
(* never blocked, and ends up in the corresponding state: TLC checks       *)
(* CoreFollows and Linked.                                                 *)
(*                                                                         *)
(* A model replaces ProtocolInit and ProtocolNext, and keeps all messages. *)
(***************************************************************************)
EXTENDS MC

ProtocolInit == Init
ProtocolNext == Next

VARIABLES
    promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue, active, proposed, proposal,
    slot, current, prepare, promise, accept, accepted, decision, snapshot, ask, told,
    end, log, used, applied, skipped, began, voted, answered,
    todo

-----------------------------------------------------------------------------
(* The sorts and constants of Core                                          *)

\* A node of Core is a disk. An initial member has a seat before the log names its first disk, so
\* that disk and disk n swap names.
FirstDisk(v, n) == IF n \in DOMAIN v /\ v[n][1].from = 0 /\ v[n][1].disk # 0 THEN v[n][1].disk ELSE n
Rename(v, n, d) == IF d = FirstDisk(v, n) THEN n ELSE IF d = n THEN FirstDisk(v, n) ELSE d
CoreNode(n, d) == Rename(log[end].voters, n, d)

CoreSlot == 1 .. MaxSlot + Min(Alpha, 2)
CoreBallot == [n : 1 .. 3 \cup {r * BallotStride + i : r \in 1 .. 2, i \in 0 .. MaxDisks - 1}, leader : Nodes]
CoreValue ==
    Command \cup {NoopProposal} \cup [caller : Nodes, clientID : {0}, seq : 0 .. MaxSlot, disk : DiskID \cup {0}]
CoreVoters == UNION {[members -> Seq([disk : Nat, from : Nat])] : members \in SUBSET Nodes}
CoreSessions == UNION {[clients -> [seq : Nat, slot : Nat]] : clients \in SUBSET Clients}
CoreState == [machine : Seq(Commands), sessions : CoreSessions, voters : CoreVoters]
CorePromise ==
    UNION {[from : DiskID, of : CoreBallot, asked : CoreSlot, votes : [slots -> Vote]] : slots \in SUBSET CoreSlot}

\* The axioms of Core are evident from these definitions, so they do not use Less, IsQuorum or
\* Incarnation.
member(a, q) == a \in q
majority(q, c) == 2 * Cardinality(q \cap c) > Cardinality(c)
voters(c) ==
    [n \in DOMAIN c.voters |-> [i \in DOMAIN c.voters[n] |->
        LET v == c.voters[n][i] IN
        [v EXCEPT !.disk = IF v = NoDisk THEN n ELSE IF @ = 0 THEN 0 ELSE Rename(c.voters, n, @)]]]
config(v, s) == {v[n][InForce(v[n], s)].disk : n \in {n \in DOMAIN v : InForce(v[n], s) # 0}} \ {0}
\* A ballot belongs to the k-th disk of its leader, and k depends on its number alone.
owns(v, a, b) ==
    LET disks == SelectSeq(VotesOf(v, b.leader), LAMBDA vote : vote.disk # 0)
        k == BallotOwner(b.n) + 1
    IN  k \in DOMAIN disks /\ disks[k].disk = a

lt(b, c) == b.n < c.n \/ (b.n = c.n /\ b.leader < c.leader)
before(s, t) == s < t
next(s, t) == t = s + 1
near(s, t) == t < s + Alpha
older(i, j) == i < j

client(v) == v.clientID
seq(v) == IF v.clientID = 0 THEN 0 ELSE v.seq
session(c, k) == IF k \in DOMAIN c.sessions THEN c.sessions[k].seq ELSE 0
expired(c, k) == \E marker \in DOMAIN c.sessions : c.sessions[marker].slot = 0 /\ k <= marker
After(c, s, v) == ReplicaState(ReplicaExecute([self |-> Nobody, replica |-> c @@ [slot |-> s, decisions |-> s :> v]]))
yields(c, s, v, d) == d = After(c, s, v)

VoteAt(votes, s) == IF s \in DOMAIN votes THEN votes[s] ELSE [ballotNum |-> NullBallot, proposal |-> NoopProposal]
from(m) == m.from
of(m) == m.of
asked(m) == m.asked
reports(m, s) == VoteAt(m.votes, s).ballotNum
reportsValue(m, s) == VoteAt(m.votes, s).proposal

Core == INSTANCE CoreRelease4 WITH
    NodeID <- DiskID, Quorum <- SUBSET DiskID, Config <- SUBSET DiskID, Voters <- CoreVoters, State <- CoreState,
    Ballot <- CoreBallot, Slot <- CoreSlot, Value <- CoreValue, Client <- Clients, SeqNo <- 0 .. MaxSeq,
    Promise <- CorePromise, ReadID <- Nodes \X Reads, none <- NullBallot, zero <- 0, noop <- NoopProposal

coreVars == <<promised, voteBallot, voteValue, first, ballot, scouting, counted, heard, heardValue, active, proposed,
              proposal, slot, current, prepare, promise, accept, accepted, decision, snapshot, ask, told,
              end, log, used, applied, skipped, began, voted, answered>>

-----------------------------------------------------------------------------
(* The actions of Core for a step that takes a node from x to y             *)

When(condition, action) == IF condition THEN <<action>> ELSE <<>>

RECURSIVE InAnyOrder(_)
InAnyOrder(set) == IF set = {} THEN <<>> ELSE LET e == CHOOSE e \in set : TRUE IN <<e>> \o InAnyOrder(set \ {e})

Leads(x) == x.leader # None /\ x.leader.active

\* Below this slot an Acceptor has discarded its votes, or may store decisions in their place.
FirstVote(a) == Max(a.first, Min(a.decided, Last(a.accepted) + 1))

\* The message of a type that took x to y.
Cause(x, y, type, sent) ==
    CHOOSE m \in {m \in msgs : m.type = type /\ m.to = x.self} :
        \E z \in {NodeReceive(x, m)} : z.scout = y.scout /\ z.leader = y.leader /\ sent \subseteq z.out

Advance(a, y, restarted) ==
    LET jumps == y.disk.slot > slot[a] /\ <<y.disk.slot, y.disk.state>> \in snapshot
        start == IF restarted \/ jumps THEN y.disk.slot ELSE slot[a]
    IN  When(restarted \/ jumps, [do |-> IF restarted THEN "CrashRestart" ELSE "ReplicaHandleWelcome",
                                  slot |-> y.disk.slot, state |-> y.disk.state])
        \o [i \in 1 .. y.replica.slot - start |-> [do |-> "ReplicaExecute"]]

Lead(a, x, y, resigned) ==
    LET adopted == Leads(y) /\ ~active[a]
        counts == ~resigned /\ scouting[a] /\ (adopted \/ y.scout.promised # x.scout.promised)
        proposals == IF Leads(y) THEN {s \in DOMAIN y.leader.proposals : adopted \/ ~proposed[a][s]} ELSE {}
    IN  When(y.scout # None /\ (resigned \/ ~scouting[a]), [do |-> "LeaderScout", ballot |-> y.scout.ballotNum])
        \o When(counts, [do |-> "ScoutHandlePromise", message |-> Cause(x, y, "Promise", {})])
        \o When(adopted, [do |-> "LeaderHandleAdopted"])
        \o InAnyOrder({[do |-> "LeaderHandlePropose", slot |-> s, value |-> y.leader.proposals[s]] : s \in proposals})

Sends(x, y, m) ==
    CASE m.type = "Prepare"  -> {[do |-> "ScoutSendPrepare"]}
      [] m.type = "Promise"  -> {[do |-> "AcceptorHandlePrepare",
                                  promise |-> [from |-> CoreNode(m.from, m.disk), of |-> m.ballotNum,
                                               asked |-> Cause(x, y, "Prepare", {m}).slot, votes |-> m.acceptedProposals]]}
      [] m.type = "Accept"   -> {[do |-> "CommanderSendAccept", slot |-> m.slot]}
      [] m.type = "Accepted" -> {[do |-> "AcceptorHandleAccept", ballot |-> m.ballotNum, slot |-> m.slot,
                                  value |-> Cause(x, y, "Accept", {m}).proposal]}
      [] m.type = "Decision" /\ <<m.slot, m.proposal>> \notin decision
                             -> {[do |-> "CommanderHandleAccepted", slot |-> m.slot]}
      [] m.type = "Told"     -> {[do |-> "AcceptorHandleAsk", read |-> <<m.to, m.number>>, slot |-> m.slot]}
      [] OTHER -> {}

Plan(x, y) ==
    LET a == CoreNode(y.self, y.disk.disk)
        restarted == crashes' # crashes
        resigned == (active[a] \/ scouting[a]) /\ (restarted \/ ~(Leads(y) \/ y.scout # None) \/ y.leader.ballotNum # ballot[a])
        reading == y.replica.reading
        actions ==
            When(resigned /\ ~restarted, [do |-> "LeaderResign"])
            \o Advance(a, y, restarted)
            \o Lead(a, x, y, resigned)
            \o When(y.acceptor # None /\ FirstVote(y.acceptor) > first[a], [do |-> "AcceptorForget", slot |-> FirstVote(y.acceptor)])
            \o When(reading # 0 /\ reading # x.replica.reading, [do |-> "ReplicaRead", read |-> <<y.self, reading>>])
            \o InAnyOrder(UNION {Sends(x, y, m) : m \in msgs' \ msgs})
            \o InAnyOrder({[do |-> "ReplicaAnswerRead", read |-> <<y.self, r.seq>>]
                           : r \in {r \in answers' \ answers : r.clientID = 0}})
    IN  [i \in DOMAIN actions |-> actions[i] @@ [node |-> a]]

\* Takes the first action of todo.
CoreStep ==
    LET e == Head(todo)
        a == e.node
    IN  CASE e.do = "LeaderResign" -> Core!LeaderResign(a)
          [] e.do = "CrashRestart" -> Core!CrashRestart(a, e.slot, e.state)
          [] e.do = "ReplicaHandleWelcome" -> Core!ReplicaHandleWelcome(a, e.slot, e.state)
          [] e.do = "ReplicaExecute" ->
                \E d \in {d \in decision : d[1] = slot[a]} : \E c \in {After(current[a], d[1], d[2])} :
                    Core!ReplicaExecute(a, d[2], slot[a] + 1, c)
          [] e.do = "LeaderScout" -> Core!LeaderScout(a, e.ballot)
          [] e.do = "ScoutHandlePromise" ->
                \E m \in promise :
                    /\ <<m.from, m.of, m.votes>>
                       = <<CoreNode(e.message.from, e.message.disk), e.message.ballotNum, e.message.acceptedProposals>>
                    /\ Core!ScoutHandlePromise(a, m)
          [] e.do = "LeaderHandleAdopted" -> Core!LeaderHandleAdopted(a, {b \in DiskID : counted[a][b]})
          [] e.do = "LeaderHandlePropose" ->
                IF proposed[a][e.slot] THEN UNCHANGED coreVars ELSE Core!LeaderHandlePropose(a, e.slot, e.value)
          [] e.do = "AcceptorForget" -> Core!AcceptorForget(a, e.slot)
          [] e.do = "ScoutSendPrepare" -> Core!ScoutSendPrepare(a)
          [] e.do = "AcceptorHandlePrepare" -> Core!AcceptorHandlePrepare(a, e.promise)
          [] e.do = "CommanderSendAccept" -> Core!CommanderSendAccept(a, e.slot)
          [] e.do = "AcceptorHandleAccept" -> Core!AcceptorHandleAccept(a, e.ballot, e.slot, e.value)
          [] e.do = "CommanderHandleAccepted" ->
                Core!CommanderHandleAccepted(a, e.slot, {b \in DiskID : <<b, ballot[a], e.slot>> \in accepted})
          [] e.do = "ReplicaRead" -> Core!ReplicaRead(e.read)
          [] e.do = "AcceptorHandleAsk" -> Core!AcceptorHandleAsk(a, e.read, e.slot)
          [] e.do = "ReplicaAnswerRead" ->
                Core!ReplicaAnswerRead(a, e.read, {t[2] : t \in {t \in told : t[1] = e.read /\ t[3] <= slot[a]}})

-----------------------------------------------------------------------------
(* Both specifications, side by side                                        *)

\* Core starts in the first state of the cluster. If that is not bootstrapped yet, Init guesses it,
\* and ProtocolStep abandons the behaviors in which the guess turns out wrong.
FirstStates ==
    IF Members # {} THEN {disk[n].state : n \in Members}
    ELSE {[machine |-> <<>>, sessions |-> Empty, voters |-> FirstVoters(disks)]
          : disks \in UNION {{f \in [set -> DiskID] : \A n \in set : (f[n] - n) % Cardinality(Nodes) = 0}
                             : set \in SUBSET FirstMembers}}

Each(set, value) == [e \in set |-> value]

RefinementInit ==
    /\ ProtocolInit
    /\ \E c \in FirstStates : current = Each(DiskID, c) /\ log = Each(CoreSlot, c) /\ snapshot = {<<1, c>>}
    /\ promised = Each(DiskID, NullBallot) /\ ballot = promised
    /\ voteBallot = Each(DiskID, Each(CoreSlot, NullBallot)) /\ heard = voteBallot
    /\ voteValue = Each(DiskID, Each(CoreSlot, NoopProposal)) /\ heardValue = voteValue /\ proposal = voteValue
    /\ scouting = Each(DiskID, FALSE) /\ active = scouting /\ counted = Each(DiskID, scouting)
    /\ proposed = Each(DiskID, Each(CoreSlot, FALSE)) /\ voted = Each(Nodes \X Reads, proposed)
    /\ slot = Each(DiskID, 1) /\ first = slot /\ end = 1 /\ began = Each(Nodes \X Reads, 1)
    /\ prepare = {} /\ promise = {} /\ accept = {} /\ accepted = {} /\ decision = {} /\ ask = {} /\ told = {}
    /\ used = {} /\ applied = {} /\ skipped = {} /\ answered = {}
    /\ todo = <<>>
    /\ Assert(Core!Init, "the initial state is not one of Core")

ProtocolStep ==
    /\ todo = <<>>
    /\ ProtocolNext /\ Bounded /\ vars' # vars
    /\ (Members = {} /\ Members' # {} /\ end = 1 /\ \A n \in Nodes : shelved[n] = Empty)
           => \A n \in Members' : disk'[n].state = log[1]
    /\ LET acting == {n \in Members' : Node(n)' # Node(n) \/ \E m \in msgs' \ msgs : m.from = n}
       IN  IF acting = {} THEN todo' = <<>>
           ELSE \E n \in acting : \E x \in {Node(n)}, y \in {Node(n)'} : todo' = Plan(x, y)
    /\ UNCHANGED coreVars

CatchUp == todo # <<>> /\ CoreStep /\ todo' = Tail(todo) /\ UNCHANGED vars

RefinementNext == ProtocolStep \/ CatchUp

\* Every guard of Core holds where MultiPaxos needs it.
CoreFollows == todo # <<>> => ENABLED CatchUp

NodeLinked(n) ==
    LET a == CoreNode(n, disk[n].disk)
        r == replica[n]
    IN  /\ slot[a] = r.slot /\ current[a] = ReplicaState(Node(n))
        /\ Len(r.machine) = Cardinality({e \in applied : e[1] < r.slot})
        /\ \A s \in DOMAIN r.decisions : <<s, r.decisions[s]>> \in decision
        /\ active[a] = Leads(Node(n)) /\ scouting[a] = (scout[n] # None) /\ ballot[a] = disk[n].scouted
        /\ active[a] => \A s \in DOMAIN leader[n].proposals : proposed[a][s] /\ proposal[a][s] = leader[n].proposals[s]
        /\ acceptor[n] # None =>
            /\ promised[a] = acceptor[n].ballotNum
            /\ \A s \in {s \in CoreSlot : s >= first[a]} :
                VoteAt(acceptor[n].accepted, s) = [ballotNum |-> voteBallot[a][s], proposal |-> voteValue[a][s]]

MessageLinked(m) ==
    CASE m.type = "Prepare"  -> <<m.ballotNum, m.slot>> \in prepare
      [] m.type = "Accept"   -> <<m.ballotNum, m.slot, m.proposal>> \in accept
      [] m.type = "Decision" -> <<m.slot, m.proposal>> \in decision
      [] m.type = "Welcome"  -> /\ <<m.slot, m.state>> \in snapshot
                                /\ \A s \in DOMAIN m.decisions : <<s, m.decisions[s]>> \in decision
      [] OTHER -> TRUE \* Sends passes the other messages of Core to it unchanged

\* Once Core has caught up, its state corresponds to that of MultiPaxos.
Linked == todo = <<>> => (\A n \in Members : NodeLinked(n)) /\ (\A m \in msgs : MessageLinked(m))

\* z3 proved this of Core. Checking it here tests the translation to TLA+.
CoreIsSafe == todo = <<>> => Core!SameState /\ Core!NoStaleRead

-----------------------------------------------------------------------------
(* For models                                                               *)

\* Random walks need no tight bound on ballots.
WalkBallots == [n \in Nodes |-> 9]

HasScouted(n) == disk[n].scouted # NullBallot

\* Node 1 leads, gets a new disk, leads with that, and returns to its first disk.
DiskWalk ==
    \/ \E n \in Nodes : Changes(n) \/ FireScoutSendPrepare(n)
    \/ HasScouted(1) /\ (WipeRestart(1) \/ ReturnRestart(1))

\* Always true. Prints each action of Core when it first occurs, so that a test can require it.
ASSUME TLCSet(1, {})
PrintActions ==
    todo # <<>> =>
        LET name == Head(todo).do \o IF Head(todo).node \in Nodes THEN "" ELSE " on a new disk" IN
        name \notin TLCGet(1) => TLCSet(1, TLCGet(1) \cup {name}) /\ PrintT(name)
=============================================================================
