----------------------------- MODULE MCReduction -----------------------------
(***************************************************************************)
(* Reduction.tla repeats guards of the handlers, and drops a message       *)
(* before a handler sees it. So no reduced model notices that a handler    *)
(* lacks such a guard. These models keep the messages, and check that each *)
(* one that the reduction would drop has no effect.                        *)
(*                                                                         *)
(* These models are named dropped*. The model paxos-late of MCPaxos.tla    *)
(* also runs without the reduction, so that the responses to an old ballot *)
(* arrive during a later ballot.                                           *)
(***************************************************************************)
EXTENDS Flaws

\* The receiver of m stays as it is. It may reject m, which Refusable stands for. Any other response
\* is in the network already, or does not count.
HasNoEffect(m) ==
    \A x \in {NodeReceive(Node(m.to), m)'} :
        /\ [x EXCEPT !.out = {}] = Node(m.to)'
        /\ \A r \in x.out :
            r.type = "Preempted" \/ Same(r) \in {Same(old) : old \in msgs'} \/ ~Counts(r, msgs')

DroppedHaveNoEffect == [][vars' # vars => \A m \in msgs' : Counts(m, msgs') \/ HasNoEffect(m)]_vars

LateNext == (FlawNext \/ \E n \in Up : Fires(n, "Read") /\ Read(n)) /\ Bounded
=============================================================================
