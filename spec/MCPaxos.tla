------------------------------- MODULE MCPaxos -------------------------------
(***************************************************************************)
(* MultiPaxos refines Paxos while the membership is fixed and no disk is   *)
(* lost: each step of a model is a step of Paxos or changes nothing there, *)
(* and each decision that a node learns is decided in Paxos.               *)
(*                                                                         *)
(* Paxos keeps all proposals and votes, whereas nodes overwrite or discard *)
(* them. Two history variables remember them, and constrain no step. The   *)
(* promises are the Acceptors' own, so one that is lost in a crash breaks  *)
(* the refinement.                                                         *)
(*                                                                         *)
(* Flaws provides the models' steps and networks, and the broken rules     *)
(* with which some models show that the refinement can fail.               *)
(***************************************************************************)
EXTENDS Flaws

VARIABLES everProposed, everVoted

\* Numbers the ballots in their order. NullBallot is 0.
Number(b) == b.n * Cardinality(Nodes) + b.leader

AsProposal(b, slot, value) == [ballot |-> Number(b), slot |-> slot, value |-> value]

CurrentProposals ==
    UNION {{AsProposal(commanders[n][s].ballotNum, s, commanders[n][s].proposal) : s \in DOMAIN commanders[n]}
           : n \in Nodes}

\* An entry with NullBallot is a stored decision, not a vote.
CurrentVotes(n) ==
    LET stored == acceptor[n].accepted
        voted == {s \in DOMAIN stored : stored[s].ballotNum # NullBallot}
    IN  {AsProposal(stored[s].ballotNum, s, stored[s].proposal) : s \in voted}

Paxos == INSTANCE Paxos WITH
    Acceptors <- Nodes,
    Quorums <- {Q \in SUBSET Nodes : 2 * Cardinality(Q) > Cardinality(Nodes)},
    Ballots <- UNION {{Number([n |-> k, leader |-> a]) : k \in 1 .. MaxBallot[a]} : a \in Nodes},
    Slots <- 1 .. MaxSlot,
    Values <- {m.proposal : m \in Travelling} \cup {NoopProposal},
    promised <- [n \in Nodes |-> Number(acceptor[n].ballotNum)],
    proposed <- everProposed,
    votes <- everVoted

RefinesPaxos == Paxos!Spec

DecidedInPaxos == Decided \subseteq {<<p.slot, p.value>> : p \in Paxos!Decided}

-----------------------------------------------------------------------------
(* The models                                                              *)

HistoryInit == FlawInit /\ everProposed = {} /\ everVoted = [n \in Nodes |-> {}]

\* Bounded is part of the step, because TLC also checks a step that a constraint cuts off, and its
\* ballot would not be one of Ballots.
HistoryNext ==
    /\ FlawNext /\ Bounded
    /\ everProposed' = everProposed \cup CurrentProposals'
    /\ everVoted' = [n \in Nodes |-> everVoted[n] \cup CurrentVotes(n)']

HistoryView == <<View, everProposed, everVoted>>

\* N1 and N2 compete for slot 2. If N2 finds a vote there, it must also fill slot 1, with its own
\* command or a no-op.
Contested == {Propose(1, 2, c1), Propose(2, 1, c2), Propose(2, 2, c2)}

\* N1 proposes a no-op for the slot in which N2 proposes a command. A vote for a no-op binds N2 too.
NoopAndCommand == {[Propose(1, 1, c1) EXCEPT !.proposal = NoopProposal], Propose(2, 1, c2)}
=============================================================================
