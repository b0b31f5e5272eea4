---------------------------- MODULE ServiceTrace ----------------------------
(***************************************************************************)
(* Checks that a recorded run of full members is a behavior of Service.    *)
(* checker/refine/journalmerge derives the events from the members' journals.            *)
(*                                                                         *)
(* The events are the calls, the log and the responses of a simulated run. *)
(* A journal does not record the commands that its node forwards, so the   *)
(* step Submit infers them from the calls.                                 *)
(***************************************************************************)
EXTENDS Service

CONSTANT Events

VARIABLE at \* the index of the next event

TraceInit == Init /\ at = 1

\* A journal does not say when a member executed an entry, so member 0 stands for all leaders.
Step(e) ==
    CASE e.action = "Submit"  -> /\ \A r \in requests : ~(r.from = e.member /\ r.id = e.id)
                                 /\ Submit(e.member, e.id, e.command)
      [] e.action = "Commit"  -> Commit(e.command, e.low)
      [] e.action = "Execute" -> Execute(0)
      [] e.action = "Return"  -> Return([to |-> e.member, id |-> e.id, result |-> e.result])

\* The run is accepted if the search reaches Len(Events) + 1 states.
TraceNext == at <= Len(Events) /\ Step(Events[at]) /\ at' = at + 1
=============================================================================
