------------------------------ MODULE Argument ------------------------------
(***************************************************************************)
(* Why Paxos is safe, step by step. An Acceptor tells the truth and keeps  *)
(* its word, and a node acts only on the word of a quorum. These formulas  *)
(* use no handler, so they also find a mistake that the code and the       *)
(* specification share.                                                    *)
(*                                                                         *)
(* Each formula is about one step, and `sent` is the set of messages that  *)
(* the step sends. Trace.tla and MCArgument.tla check them through an      *)
(* INSTANCE, so that a user's modules may define the same names.           *)
(*                                                                         *)
(* checker/refine/argument.go has the same invariants, and remembers which *)
(* responses have arrived. Models and segments of traces forget old        *)
(* messages, so most formulas here are weaker: they read the Acceptors.    *)
(***************************************************************************)
EXTENDS Ballots

OfType(messages, type) == {m \in messages : m.type = type}

\* Below this slot, Acceptor a has discarded its votes, or replaced them by decisions.
FirstVote(a) == Max(a.first, a.decided)

VoteIn(a, s) == IF s \in DOMAIN a.accepted THEN a.accepted[s] ELSE [ballotNum |-> NullBallot, proposal |-> NoopProposal]

\* Acceptor a has voted in slot s, in ballot b or a later one, or no longer shows whether it has.
VotedSince(a, s, b) == s < FirstVote(a) \/ ~Less(VoteIn(a, s).ballotNum, b)

\* The Acceptor on disk d of node n satisfies ok, or cannot be read because n runs on another disk.
\* A member without a known disk stands for its first disk, which old traces let vote.
MaySatisfy(n, d, ok(_)) == disk[n].disk # (IF d = 0 THEN n ELSE d) \/ (acceptor[n] # None /\ ok(acceptor[n]))

\* The members of slot s whose Acceptor may satisfy ok.
Those(voters, s, ok(_)) == {n \in Seats(voters, s) : MaySatisfy(n, voters[n][InForce(voters[n], s)].disk, ok)}

-----------------------------------------------------------------------------
(* An Acceptor tells the truth, and keeps its word                         *)

TruthfulPromise(m, a) ==
    /\ ~Less(a.ballotNum, m.ballotNum)
    /\ \E p \in OfType(msgs, "Prepare") :
        /\ p.from = m.to /\ p.slot >= FirstVote(a)
        /\ From(m.acceptedProposals, p.slot) = From(a.accepted, p.slot)

TruthfulAccepted(m, a) ==
    /\ ~Less(m.ballotNum, acceptor[m.from].ballotNum)
    /\ VoteIn(a, m.slot).ballotNum = m.ballotNum
    /\ ~Less(a.ballotNum, m.ballotNum)

TruthfulTold(m, a) == m.slot >= FirstVote(a) /\ \A s \in DOMAIN a.accepted : s < m.slot

\* A Promise reports every requested vote, an Accepted a stored vote that keeps the promise, and a
\* Told a slot above all votes. Weaker than in Go: a Promise may answer any Prepare of its receiver,
\* and the value of a vote is not compared.
AcceptorsTellTruth(sent) ==
    \A m \in {m \in sent : m.type \in {"Promise", "Accepted", "Told"}} :
        /\ m.disk = disk[m.from].disk
        /\ CASE m.type = "Promise"  -> TruthfulPromise(m, acceptor'[m.from])
             [] m.type = "Accepted" -> TruthfulAccepted(m, acceptor'[m.from])
             [] m.type = "Told"     -> TruthfulTold(m, acceptor'[m.from])

-----------------------------------------------------------------------------
(* A node acts only on the word of a quorum                                *)

IsLeading(l) == l # None /\ l.active

\* A node leads only with the promises of a quorum of each membership ahead. Weaker than in Go: a
\* promise counts before it has arrived, and so does the promise of a higher ballot.
LeadersPromised ==
    \A n \in Nodes :
        IsLeading(leader'[n]) /\ (~IsLeading(leader[n]) \/ replica'[n].voters # replica[n].voters) =>
            \E voters \in {replica'[n].voters}, b \in {leader'[n].ballotNum} : \A s \in Turns(voters, replica'[n].slot) :
                IsPhase1Quorum(Those(voters, s, LAMBDA a : ~Less(a.ballotNum, b))', Seats(voters, s))

\* In some quorum that has promised b, nobody has voted in slot s, or no vote is higher than one for
\* p. That is P2c of Paxos Made Simple. An Acceptor that has voted since, or whose disk is gone, may
\* have reported any vote.
SafeAt(voters, s, b, p) ==
    LET promised == Those(voters, s, LAMBDA a : ~Less(a.ballotNum, b))
        movedOn(a) == VotedSince(a, s, b)
        vote(n) == VoteIn(acceptor[n], s)
        quorumUpTo(c) == IsPhase1Quorum({n \in promised : ~Less(c, vote(n).ballotNum)}, Seats(voters, s))
    IN  /\ IsPhase1Quorum(promised, Seats(voters, s))
        /\ \/ Those(voters, s, movedOn) # {}
           \/ quorumUpTo(NullBallot)
           \/ \E n \in DOMAIN voters :
                MaySatisfy(n, LatestDisk(voters, n),
                    LAMBDA a : movedOn(a) \/ (VoteIn(a, s).proposal = p /\ quorumUpTo(VoteIn(a, s).ballotNum)))

\* A leader proposes only safe values, in slots whose members it knows. Weaker than in Go: any value
\* passes once one Acceptor no longer shows what it has reported.
ProposalsSafe(sent) ==
    \A m \in {[m EXCEPT !.to = Nobody] : m \in OfType(sent, "Accept")} : \E r \in {replica'[m.from]} :
        m.slot < r.slot + Alpha /\ SafeAt(r.voters, m.slot, m.ballotNum, m.proposal)'

\* For each slot that a Commander decides: its members, and those who have voted in the Commander's
\* ballot or a later one.
Tallies(sent) ==
    LET slots == {m.slot : m \in OfType(sent, "Decision")}
        decides(n, s) == s \in DOMAIN commanders[n] /\ s \notin DOMAIN commanders'[n] \cup DOMAIN replica'[n].decisions
        tally(voters, s, b) == [members |-> Seats(voters, s), voted |-> Those(voters, s, LAMBDA a : VotedSince(a, s, b))']
    IN  UNION {UNION {{tally(voters, s, b) : voters \in {replica[n].voters}, b \in {commanders[n][s].ballotNum}}
                      : n \in {n \in Nodes : decides(n, s)}} : s \in slots}

\* A slot is decided only by the votes of a quorum in one ballot. Weaker than in Go: a vote counts
\* before its Accepted has arrived, and so does a vote in a later ballot.
ChosenInOneBallot(sent) == \A t \in Tallies(sent) : IsPhase2Quorum(t.voted, t.members)

\* A quorum that decides a slot has a member in every other quorum. Weaker than in Go, as above.
QuorumsIntersect(sent) ==
    \A t \in Tallies(sent) :
        ~IsPhase1Quorum(t.members \ t.voted, t.members) /\ ~IsReadQuorum(t.members \ t.voted, t.members)

\* The nodes whose Replica runs before and after the step, without a restart.
Running == IF crashes' # crashes THEN {} ELSE {n \in Nodes : replica[n] # None /\ replica'[n] # None}

\* A read is answered only at a slot in which a quorum has reported no vote. Weaker than in Go: a
\* Told counts before it has arrived, the node's own Acceptor needs to send none, and the Replica's
\* record of responses is trusted.
ReadsConfirmed ==
    \A n \in Running : replica[n].reading # 0 /\ replica'[n].reading = 0 =>
        \E old \in {replica[n]}, r \in {replica'[n]} :
            LET unused(a, t) == t.slot <= r.slot /\ t.disk = r.voters[a][InForce(r.voters[a], r.slot)].disk
                confirms(a) ==
                    \/ a \in DOMAIN old.told /\ unused(a, old.told[a])
                    \/ a = n /\ acceptor[n] # None /\ TruthfulTold([slot |-> r.slot], acceptor[n])
                    \/ \E m \in OfType(msgs, "Told") : m.from = a /\ m.to = n /\ m.number = old.reading /\ unused(a, m)
                members == Seats(r.voters, r.slot)
            IN  IsReadQuorum({a \in members : confirms(a)}, members)

-----------------------------------------------------------------------------
(* No command is executed twice                                            *)

HasSession(sessions, c) == c \in DOMAIN sessions /\ sessions[c].slot # 0
HasExpired(sessions, c) == ~HasSession(sessions, c) /\ \E d \in DOMAIN sessions : sessions[d].slot = 0 /\ c <= d

\* A command that was executed or has expired never becomes new again.
SessionsNeverFall ==
    \A n \in Running : \E old \in {replica[n].sessions}, new \in {replica'[n].sessions} :
        old # new => \A c \in DOMAIN old \cup DOMAIN new :
            \/ HasExpired(new, c)
            \/ ~HasExpired(old, c) /\ (HasSession(old, c) => HasSession(new, c) /\ new[c].seq >= old[c].seq)

-----------------------------------------------------------------------------

\* The name of the first invariant that the step violates, or "".
FirstBroken(sent) ==
    CASE ~AcceptorsTellTruth(sent) -> "AcceptorsTellTruth"
      [] ~LeadersPromised -> "LeadersPromised"
      [] ~ProposalsSafe(sent) -> "ProposalsSafe"
      [] ~ChosenInOneBallot(sent) -> "ChosenInOneBallot"
      [] ~QuorumsIntersect(sent) -> "QuorumsIntersect"
      [] ~ReadsConfirmed -> "ReadsConfirmed"
      [] ~SessionsNeverFall -> "SessionsNeverFall"
      [] OTHER -> ""
=============================================================================
