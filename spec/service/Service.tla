------------------------------- MODULE Service -------------------------------
(***************************************************************************)
(* The layer above Paxos that gives clients exactly-once execution:        *)
(* forwarding and request IDs (impl/member), sessions (impl/batch), and    *)
(* state machine versions across snapshots, joins and restores.            *)
(*                                                                         *)
(* Paxos is a log that only grows. A member gives each call a request ID   *)
(* and forwards it. Requests and responses stay in the network, so a       *)
(* command may enter the log any number of times, and a response may reach *)
(* a later process of the member, even one on another disk.                *)
(*                                                                         *)
(* Left out: batches, which are consecutive entries here; queries; the     *)
(* limit on the bytes of cached responses; and how members agree to        *)
(* upgrade, which is in Versions.tla.                                      *)
(*                                                                         *)
(* The models have at most two members, two clients and one fault. To show *)
(* why a rule is needed, the constant Bug removes one rule at a time. For  *)
(* example, run `check spec --dir spec/service wrong-client`.              *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS
    Members,
    MaxSessions, \* the size of the session table
    Bug          \* "none", or one of the defects below

ASSUME Bug \in {"none",
                "request IDs ignore the disk",
                "request IDs ignore the process",
                "session IDs ignore the cluster",
                "snapshots lack the responses",
                "backups lack the version"}

VARIABLES
    cluster,   \* how often the cluster was restored from a backup
    log,       \* the commands and upgrades that this cluster has decided
    node,      \* per member: its process, its state machine and its checkpoint
    requests,  \* every forwarded call: [from, id, command]
    responses, \* every response to one: [to, id, result]
    origin,    \* history: the state that this cluster was meant to start from
    returned   \* history: every [command, result] that a client got

vars == <<cluster, log, node, requests, responses, origin, returned>>

Range(f) == {f[x] : x \in DOMAIN f}
Put(f, key, value) == [k \in DOMAIN f \cup {key} |-> IF k = key THEN value ELSE f[k]]
Restrict(f, keys) == [k \in DOMAIN f \cap keys |-> f[k]]

-----------------------------------------------------------------------------
(***************************************************************************)
(* The replicated state machine: batch.Machine.                            *)
(*                                                                         *)
(* A command is [session, seq, input]. Without a session it opens one.     *)
(* The application's state, data, lists the applied inputs with their      *)
(* versions. A result names the input that produced it, and its position   *)
(* in data or the new session.                                             *)
(***************************************************************************)
NoSession == <<0, 0>>
Executed(input, output) == [status |-> "executed", input |-> input, output |-> output]
Rejected(status) == [status |-> status]

NewState(version, data) == [version |-> version, data |-> data, opened |-> 0, sessions |-> <<>>]

\* The sessions are in order of their last use. A full table evicts the first.
Open(s, c) ==
    LET id == <<IF Bug = "session IDs ignore the cluster" THEN 0 ELSE cluster, s.opened + 1>>
        all == Append(s.sessions, [id |-> id, low |-> 0, cache |-> <<>>])
    IN  [state |-> [s EXCEPT !.opened = @ + 1, !.sessions = IF Len(all) > MaxSessions THEN Tail(all) ELSE all],
         result |-> Executed(c.input, id)]

\* The client has acknowledged or abandoned its commands below low, so their results are dropped.
Run(s, c, low) ==
    LET old == CHOOSE e \in Range(s.sessions) : e.id = c.session
        e == IF low <= old.low THEN old
             ELSE [old EXCEPT !.low = low, !.cache = Restrict(@, {seq \in DOMAIN @ : seq >= low})]
        Using(entry) == [s EXCEPT !.sessions = Append(SelectSeq(@, LAMBDA other : other.id # e.id), entry)]
        new == Executed(c.input, Len(s.data) + 1)
    IN  IF c.seq < e.low THEN [state |-> Using(e), result |-> Rejected("withdrawn")]
        ELSE IF c.seq \in DOMAIN e.cache
        THEN [state |-> Using(e),
              result |-> IF e.cache[c.seq].input = c.input THEN e.cache[c.seq] ELSE Rejected("key reused")]
        ELSE [state |-> [Using([e EXCEPT !.cache = Put(@, c.seq, new)])
                             EXCEPT !.data = Append(@, [command |-> c, version |-> s.version])],
              result |-> new]

IsUpgrade(entry) == "version" \in DOMAIN entry

\* The state after a log entry, and the entry's result.
Apply(s, entry) ==
    IF IsUpgrade(entry)
    THEN [state |-> [s EXCEPT !.version = IF entry.version > @ THEN entry.version ELSE @]]
    ELSE IF entry.command.session = NoSession THEN Open(s, entry.command)
    ELSE IF \E e \in Range(s.sessions) : e.id = entry.command.session THEN Run(s, entry.command, entry.low)
    ELSE [state |-> s, result |-> Rejected("forgotten")]

\* The application writes its data in the format of its current version, which cannot hold later data.
Snapshot(s) ==
    [s EXCEPT !.data = SelectSeq(@, LAMBDA d : d.version <= s.version),
              !.sessions = IF Bug = "snapshots lack the responses"
                           THEN [i \in DOMAIN @ |-> [@[i] EXCEPT !.cache = <<>>]] ELSE @]

-----------------------------------------------------------------------------
(* Members                                                                  *)

\* A new process has no pending calls, and starts from the checkpoint on its disk.
Process(disk, boot, checkpoint) ==
    [disk |-> disk, boot |-> boot, count |-> 0, calls |-> <<>>,
     checkpoint |-> checkpoint, slot |-> checkpoint.slot, state |-> checkpoint.state]

\* The count restarts with each process, and the boot number with each disk.
NextRequestID(m) ==
    <<IF Bug = "request IDs ignore the disk" THEN 0 ELSE node[m].disk,
      IF Bug = "request IDs ignore the process" THEN 0 ELSE node[m].boot,
      node[m].count + 1>>

\* A client calls member m, which forwards the command.
Submit(m, id, command) ==
    /\ node' = [node EXCEPT ![m].count = @ + 1, ![m].calls = Put(@, id, command)]
    /\ requests' = requests \cup {[from |-> m, id |-> id, command |-> command]}
    /\ UNCHANGED <<cluster, log, responses, origin, returned>>

\* A leader has a forwarded command decided.
Commit(command, low) ==
    /\ \E r \in requests : r.command = command
    /\ low <= command.seq
    /\ log' = Append(log, [command |-> command, low |-> low])
    /\ UNCHANGED <<cluster, node, requests, responses, origin, returned>>

Upgrade(version) ==
    /\ log' = Append(log, [version |-> version])
    /\ UNCHANGED <<cluster, node, requests, responses, origin, returned>>

\* Member m executes its next entry. Any member may be the leader, and respond.
Execute(m) ==
    /\ node[m].slot <= Len(log)
    /\ \E entry \in {log[node[m].slot]} : \E after \in {Apply(node[m].state, entry)} :
        /\ node' = [node EXCEPT ![m].slot = @ + 1, ![m].state = after.state]
        /\ responses' = responses \cup {[to |-> r.from, id |-> r.id, result |-> after.result]
                                        : r \in {r \in requests : ~IsUpgrade(entry) /\ r.command = entry.command}}
    /\ UNCHANGED <<cluster, log, requests, origin, returned>>

\* A member matches a response to a pending call by its request ID alone.
Return(r) ==
    /\ r \in responses
    /\ r.id \in DOMAIN node[r.to].calls
    /\ returned' = returned \cup {[command |-> node[r.to].calls[r.id], result |-> r.result]}
    /\ node' = [node EXCEPT ![r.to].calls = Restrict(@, DOMAIN @ \ {r.id})]
    /\ UNCHANGED <<cluster, log, requests, responses, origin>>

Checkpoint(m) ==
    /\ node' = [node EXCEPT ![m].checkpoint = [slot |-> node[m].slot, state |-> Snapshot(node[m].state)]]
    /\ UNCHANGED <<cluster, log, requests, responses, origin, returned>>

Restart(m) ==
    /\ node' = [node EXCEPT ![m] = Process(@.disk, @.boot + 1, @.checkpoint)]
    /\ UNCHANGED <<cluster, log, requests, responses, origin, returned>>

\* Member m joins on a new disk, with the checkpoint of a peer.
Join(m, peer) ==
    /\ node' = [node EXCEPT ![m] = Process(@.disk + 1, 1, node[peer].checkpoint)]
    /\ UNCHANGED <<cluster, log, requests, responses, origin, returned>>

\* The operator bootstraps a new cluster from a backup of member m. A backup has no sessions.
\* Messages of the old cluster are gone, but its clients go on.
Restore(m) ==
    LET s == node[m].state
        loaded == NewState(IF Bug = "backups lack the version" THEN 1 ELSE s.version, Snapshot(s).data)
    IN  /\ cluster' = cluster + 1
        /\ origin' = NewState(s.version, s.data)
        /\ node' = [a \in Members |-> Process(node[a].disk + 1, 1, [slot |-> 1, state |-> Snapshot(loaded)])]
        /\ log' = <<>> /\ requests' = {} /\ responses' = {}
        /\ UNCHANGED returned

Init ==
    /\ cluster = 0
    /\ origin = NewState(1, <<>>)
    /\ node = [m \in Members |-> Process(1, 1, [slot |-> 1, state |-> origin])]
    /\ log = <<>> /\ requests = {} /\ responses = {} /\ returned = {}

-----------------------------------------------------------------------------
(* Invariants                                                               *)

\* A client gets the result of its own command, and of no other.
OwnResponse == \A r \in returned : r.result.status = "executed" => r.result.input = r.command.input

\* However often a client retries a command, each successful call returns the same result.
StableResponse ==
    \A a, b \in returned :
        a.command = b.command /\ a.command.session # NoSession /\ a.result.status = "executed" /\ b.result.status = "executed"
            => a.result = b.result

\* No command is applied twice, not even across a restore.
AppliedOnce ==
    \A m \in Members : LET data == node[m].state.data IN
        \A i, j \in DOMAIN data : data[i].command = data[j].command => i = j

\* A restored cluster has all the data of its backup.
RestoreKeepsData ==
    \A m \in Members : LET data == node[m].state.data IN
        Len(origin.data) <= Len(data) /\ SubSeq(data, 1, Len(origin.data)) = origin.data

\* Restarts, joins and restores are invisible: each member has the state that the log leads to.
StateFollowsLog ==
    LET after[i \in 0 .. Len(log)] == IF i = 0 THEN origin ELSE Apply(after[i - 1], log[i]).state
    IN  \A m \in Members : node[m].state = after[node[m].slot - 1]
=============================================================================
