------------------------------- MODULE Earlier -------------------------------
(***************************************************************************)
(* The rules of earlier trace versions. When checker/tracetlc validates    *)
(* such a trace, each operator EarlierX overrides X of MultiPaxos, for all *)
(* versions up to the one named. In versions 1 to 3 the membership never   *)
(* changes, and Alpha imposes no limit.                                    *)
(***************************************************************************)
EXTENDS MultiPaxos

\* Version 12. A restarted leader follows itself.
EarlierReplicaResign(x, d) == x

\* Version 11. A relay ignores what it does not forward, and a decision does not bring a Replica
\* back to its own Leader.
EarlierReplicaAwaitBelow(x, slot) == x
EarlierReplicaHandleDecided(x, m) == x

\* Version 10. A repeated Told replaces the first, a command that is decided behind a gap is
\* proposed again, and every active Leader sends heartbeats.
EarlierToldBefore(r, m) == FALSE
EarlierReplicaAwaitsExecution(x, p) == FALSE
EarlierLeaderIsSilent(x) == FALSE

\* Version 9. A Replica ignores the slots that its Leader has given away.
EarlierReplicaSlotFor(x, p) == x.replica.nextSlot

\* Version 7. A learner has no log, and writes a checkpoint when it gets its vote. A restarted
\* Replica serves no slots below its checkpoint.
EarlierNodeStoreDecision(x, slot, p) == IF x.acceptor = None THEN x ELSE AcceptorLearn(x, slot, p)
EarlierExecutedIsStored == \A n \in Nodes : disk[n].log = None
EarlierNodePlay(x, d, a) ==
    IF ~HadVote(d.state.voters, x.self, d.disk) THEN [x EXCEPT !.replica = StartedReplica(d, FormattedAcceptor)]
    ELSE LET r == [StartedReplica(d, a) EXCEPT !.decisions = From(AcceptorDecisions(a, d.slot), d.slot),
                                               !.nextSlot = Max(@, a.decided)]
         IN  ReplicaExecuteAll([x EXCEPT !.acceptor = a, !.leader = StartedLeader(x.self, d), !.replica = r])
EarlierNodePromote(x) ==
    IF x.acceptor # None \/ ~HadVote(x.replica.voters, x.self, x.disk.disk) THEN x
    ELSE LET saved == ReplicaWriteCheckpoint([x EXCEPT !.acceptor = FormattedAcceptor])
         IN  [saved EXCEPT !.leader = StartedLeader(x.self, saved.disk)]

\* Version 6. The disks of a member share its ballots, and none of them returns.
EarlierNextBallot(voters, n, d, after) == [n |-> after + 1, leader |-> n]
EarlierBallotOwner(number) == 0
EarlierIncarnation(voters, n, d) == 0
EarlierLeaderFenced(x) == FALSE

\* Version 5. No node stores decisions, so decided stays 0. An Acceptor promises for all slots that
\* it has not compacted.
EarlierAcceptorWrite(x, slot, vote, decided) == [x EXCEPT !.acceptor.accepted = Put(@, slot, vote)]
EarlierAcceptorLearn(x, slot, p) == x
EarlierReplicaDecidedOther(x, slot, p) == FALSE
EarlierReplicaHandlePrepare(x, m) == IF m.slot < x.replica.first THEN ReplicaSendWelcome(x, m.from) ELSE x
EarlierAcceptorHandlePrepare(x, m) ==
    LET a == x.acceptor
        promise(y) == Send(y, [type |-> "Promise", from |-> x.self, to |-> m.from, ballotNum |-> m.ballotNum,
                               disk |-> x.disk.disk, acceptedProposals |-> From(a.accepted, m.slot)])
    IN  IF Less(m.ballotNum, a.ballotNum)
        THEN Send(x, [type |-> "Preempted", from |-> x.self, to |-> m.from, slot |-> 0, preemptedBy |-> a.ballotNum])
        ELSE IF m.slot < a.first
        THEN x
        ELSE IF Less(a.ballotNum, m.ballotNum)
        THEN promise(ReplicaHandleAccepting([x EXCEPT !.acceptor.ballotNum = m.ballotNum], [leader |-> m.from]))
        ELSE promise(x)

\* Version 4. A Welcome has the newest state.
EarlierReplicaSendWelcome(x, to) ==
    Send(x, [type |-> "Welcome", from |-> x.self, to |-> to, state |-> ReplicaState(x), slot |-> x.replica.slot,
             decisions |-> From(x.replica.decisions, x.replica.slot)])

\* Version 4. A node without a vote asks for one only if nothing else holds it up.
EarlierReplicaAskMissing(x) == IF x.replica.slot < x.replica.nextSlot THEN ReplicaAskDecision(x) ELSE ReplicaAskVote(x)

\* Version 3. A node without a vote never asks for one.
EarlierReplicaAskVote(x) == x

\* Version 3. Every vote counts, even that of an initial member whose disk the receiver does not
\* know.
EarlierVoteCounts(x, m) == TRUE

\* Version 3. A node that joins follows the first member.
EarlierNodeWelcomed(x, m) ==
    LET d == [FormattedDisk(x.disk.disk) EXCEPT !.slot = m.slot, !.state = m.state]
        joined == [x EXCEPT !.disk.slot = m.slot, !.disk.state = m.state]
    IN  ReplicaHandleDecisions(NodePlay(joined, d, AcceptorForget(FormattedAcceptor, m.slot)), m.decisions)

\* Version 3. A node has lost a vote once it has another disk than its first.
EarlierVotedOrLost(n, d, voted) == IF acceptor[n] = None THEN disk[n].disk # n ELSE voted

-----------------------------------------------------------------------------
(* Version 2: the election of a leader                                     *)

\* Drops a proposal whose slot is decided or taken, and always tries to lead.
EarlierLeaderHandlePropose(x, m) ==
    LET put == [x EXCEPT !.leader.proposals = Put(@, m.slot, m.proposal)]
        took == IF m.slot \in DOMAIN x.leader.proposals THEN x
                ELSE IF x.leader.active THEN LeaderCommand(put, m.slot, m.proposal)
                ELSE put
    IN  IF ReplicaDecided(x, m.slot) THEN x ELSE LeaderScout(took)

\* The Replica keeps following the same node.
EarlierLeaderHandlePreempted(x, m) ==
    IF Less(x.leader.ballotNum, m.preemptedBy)
    THEN [x EXCEPT !.leader = [ballotNum |-> [n |-> m.preemptedBy.n + 1, leader |-> x.self], active |-> FALSE,
                               proposals |-> Empty],
                   !.scout = None,
                   !.commanders = Empty]
    ELSE x

\* Active had no ballot. Such a trace is given this one, because all messages of a type have the
\* same fields.
EarlierLeaderSendActive(x) ==
    SendAll(x, {[type |-> "Active", from |-> x.self, to |-> a, ballotNum |-> [n |-> 1, leader |-> x.self],
                 slot |-> x.replica.slot] : a \in Nodes})

EarlierReplicaHandleActive(x, m) == [ReplicaFollow(x, m.from) EXCEPT !.replica.nextSlot = Max(@, m.slot)]
EarlierLeaderHandleActive(x, m) == x
EarlierReplicaFollowNext(x) == ReplicaFollow(x, NextOf(Nodes, x.replica.leader))
=============================================================================
