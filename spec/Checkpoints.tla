---------------------------- MODULE Checkpoints -----------------------------
(***************************************************************************)
(* Checkpoints bound the log. A node stores the state that results from    *)
(* the slots below some slot, and then compacts their decisions and votes. *)
(*                                                                         *)
(* Compaction is safe because it covers only slots that are executed here, *)
(* and the Acceptor makes no promise for those: a leader never takes a     *)
(* compacted vote for the absence of a vote.                               *)
(***************************************************************************)
EXTENDS Replica

\* The replicated state, which is the same on all nodes after the same slots.
ReplicaState(x) == [machine |-> x.replica.machine, sessions |-> x.replica.sessions, voters |-> x.replica.voters]

\* Installs the state that results from the slots below slot.
ReplicaRestore(r, slot, state) ==
    [r EXCEPT !.slot = slot, !.first = slot, !.checkpoint = slot,
              !.nextSlot = Max(@, slot),
              !.decisions = From(@, slot),
              !.machine = state.machine,
              !.sessions = state.sessions,
              !.voters = state.voters]

\* Discards the votes below first.
AcceptorForget(a, first) == [a EXCEPT !.first = Max(@, first), !.accepted = From(@, Max(a.first, first))]

\* The state that results from the slots below slot, computed from the last checkpoint.
ReplicaStateBelow(x, slot) ==
    LET saved == ReplicaRestore(x.replica, x.disk.slot, x.disk.state)
    IN  ReplicaState(ReplicaExecuteAll([x EXCEPT !.replica = [saved EXCEPT !.decisions = Below(@, slot)]]))

\* Writes a checkpoint of the state below slot, and compacts all but the last window slots before
\* it.
ReplicaCompact(x, slot, window, state) ==
    LET first == Max(x.replica.first, slot - Min(slot, window))
    IN  [x EXCEPT !.replica.checkpoint = slot,
                  !.replica.first = first,
                  !.replica.decisions = From(@, first),
                  !.acceptor = IF @ = None THEN None ELSE AcceptorForget(@, first),
                  !.disk.log = IF @ = None THEN None ELSE AcceptorForget(@, first),
                  !.disk.slot = slot,
                  !.disk.state = state]

ReplicaWriteState(x, slot, state) == ReplicaCompact(x, slot, Window, state)

\* Writes a checkpoint of the current state.
ReplicaWriteCheckpoint(x) == ReplicaWriteState(x, x.replica.slot, ReplicaState(x))
=============================================================================
