------------------------------ MODULE Versions ------------------------------
(***************************************************************************)
(* Upgrades of the state machine's version while nodes change their        *)
(* binaries one by one: see impl/internal/member/upgrade. Paxos is         *)
(* abstracted to an append-only log, which each node executes in order.    *)
(*                                                                         *)
(* One member asks all others which versions their binaries support. Once  *)
(* all support a later one, the log decides that it takes effect from the  *)
(* next slot. A node whose binary does not support it stops there.         *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS
    Members,
    Newest,    \* the highest version that any binary supports
    Slots,     \* the length at which the log ends
    Older,     \* whether a node may restart with an older binary
    Mistake    \* "none", or an injected bug: see Mistakes

VARIABLES
    log,      \* the decided entries: 0 is a client command, and v > 0 activates version v
    said,     \* the members' responses: <<member, version>>
    node,     \* per member: its next slot, its machine's version, its binary's highest version, and whether it runs
    executed  \* <<slot, version>>: some member executed the slot with the machine of that version

vars == <<log, said, node, executed>>

Mistakes == {"none", "goes on", "starts", "own version", "nobody asked"}

Versions == 1 .. Newest

VersionsInit ==
    /\ log = <<>>
    /\ said = {}
    /\ node = [m \in Members |-> [slot |-> 1, version |-> 1, knows |-> 1, runs |-> TRUE]]
    /\ executed = {}

Command ==
    /\ Len(log) < Slots
    /\ log' = Append(log, 0)
    /\ UNCHANGED <<said, node, executed>>

Say(m) ==
    /\ node[m].runs
    /\ said' = said \cup {<<m, node[m].knows>>}
    /\ UNCHANGED <<log, node, executed>>

\* A member proposes a later version once all have reported that they support it. Some may have
\* changed their binary since.
Upgrade(m, version) ==
    /\ Len(log) < Slots
    /\ node[m].runs
    /\ node[m].version < version /\ version <= node[m].knows
    /\ Mistake = "nobody asked" \/ \A n \in Members : \E s \in said : s[1] = n /\ s[2] >= version
    /\ log' = Append(log, version)
    /\ UNCHANGED <<said, node, executed>>

\* An activation has no effect if that version, or a later one, is already active.
Execute(m) ==
    LET n == node[m]
        begins == log[n.slot] > n.version
        stops == begins /\ log[n.slot] > n.knows
    IN  /\ n.runs
        /\ executed' = executed \cup {<<n.slot, n.version>>}
        /\ node' = [node EXCEPT ![m] =
            IF stops /\ Mistake # "goes on" THEN [n EXCEPT !.runs = FALSE]
            ELSE [n EXCEPT !.slot = @ + 1, !.version = IF begins /\ ~stops THEN log[n.slot] ELSE @]]
        /\ UNCHANGED <<log, said>>

\* A node restarts with another binary on the same disk. A binary refuses to start on a state whose
\* version it does not support.
Start(m, knows) ==
    LET n == node[m]
        version == IF Mistake = "own version" THEN knows ELSE IF Mistake = "starts" /\ knows < n.version THEN knows ELSE n.version
    IN  /\ Older \/ knows >= n.knows
        /\ node' = [node EXCEPT ![m] = [n EXCEPT !.knows = knows, !.version = version, !.runs = knows >= version]]
        /\ UNCHANGED <<log, said, executed>>

VersionsNext ==
    \/ Command
    \/ \E m \in Members : Say(m) \/ (node[m].slot <= Len(log) /\ Execute(m)) \/ \E v \in Versions : Upgrade(m, v) \/ Start(m, v)

VersionsSpec == VersionsInit /\ [][VersionsNext]_vars

\* No slot is executed under two versions.
OneVersion == \A a, b \in executed : a[1] = b[1] => a[2] = b[2]

\* Unless a node is rolled back to an older binary, a new version stops no node.
NobodyStops == ~Older => \A m \in Members : node[m].runs
=============================================================================
