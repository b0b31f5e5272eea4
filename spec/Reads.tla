------------------------------- MODULE Reads --------------------------------
(***************************************************************************)
(* Quorum reads: read.go.                                                  *)
(*                                                                         *)
(* A read bypasses the log. The Replica asks each voter for the slot from  *)
(* which it has accepted nothing. If a majority of the voters of slot s    *)
(* had accepted nothing there when they responded, s was undecided when    *)
(* the read began. So no node had executed s or a later slot, and the      *)
(* state below s reflects every earlier response. The Replica serves the   *)
(* read from that state once s is its lowest unexecuted slot, because only *)
(* then does it know the voters of s.                                      *)
(***************************************************************************)
EXTENDS Voters

\* Asks all voters, even those that have responded: one may have a new disk by now.
ReplicaSendAsk(x) ==
    SendAll(x, {[type |-> "Ask", from |-> x.self, to |-> a, number |-> x.replica.reading] : a \in Peers(x)})

\* Starts a read for all waiting clients. Later clients wait for the next read.
ReplicaRead(x, number) == ReplicaSendAsk([x EXCEPT !.replica.reading = number, !.replica.told = Empty])

\* Begins a read whose responses the Replica does not count yet.
ReplicaAskAhead(x, number) ==
    SendAll(x, {[type |-> "Ask", from |-> x.self, to |-> a, number |-> number] : a \in Peers(x)})

\* Reports the slot from which the Acceptor has accepted nothing. Compacted slots count as used,
\* because they were decided.
AcceptorHandleAsk(x, m) ==
    Send(x, [type |-> "Told", from |-> x.self, to |-> m.from, number |-> m.number, disk |-> x.disk.disk,
             slot |-> Max(x.acceptor.first, Last(x.acceptor.accepted) + 1)])

\* The Replica's next slot was undecided when the read began.
ReplicaCurrent(r) ==
    LET open == {n \in DOMAIN r.told : r.told[n].slot <= r.slot /\ r.told[n].disk = LatestDisk(r.voters, n)}
    IN  HasReadQuorum(r.voters, open, r.slot)

\* Completes the read once the state is recent enough.
ReplicaAnswerRead(x) ==
    IF x.replica = None THEN x
    ELSE IF x.replica.reading = 0 \/ ~ReplicaCurrent(x.replica) THEN x
    ELSE [x EXCEPT !.answers = @ \cup {[clientID |-> 0, seq |-> x.replica.reading, slot |-> x.replica.slot]},
                   !.replica.reading = 0, !.replica.told = Empty]

\* A response to an earlier read says nothing about this one.
Awaits(r, m) == r.reading # 0 /\ r.reading = m.number

\* The disk that sent m has responded to this read before. While writes go on, each response names
\* a later slot, so a Replica that lags would never reach the latest.
ToldBefore(r, m) == m.from \in DOMAIN r.told /\ r.told[m.from].disk = m.disk

\* Records an Acceptor's first unused slot. The lower slots are in use, so the Replica will ask for
\* those that it lacks.
ReplicaHandleTold(x, m) ==
    LET r == x.replica
        told == IF ToldBefore(r, m) THEN r.told ELSE Put(r.told, m.from, [slot |-> m.slot, disk |-> m.disk])
    IN  IF ~Awaits(r, m) THEN x
        ELSE ReplicaAnswerRead([x EXCEPT !.replica.told = told, !.replica.nextSlot = Max(@, m.slot)])
=============================================================================
