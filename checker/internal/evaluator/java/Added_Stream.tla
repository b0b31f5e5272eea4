---------------------------- MODULE Added_Stream ----------------------------
(***************************************************************************)
(* The constants and the first state of a run that Evaluator.java follows. *)
(* These definitions stand for those that checker/tracetlc generates for   *)
(* Trace.cfg. Evaluator.java replaces StreamRun before each run.           *)
(***************************************************************************)
EXTENDS Trace, Earlier

StreamRun == [f \in {"nodes", "every", "window", "maxWindow", "batch", "alpha", "disks", "sessions", "reads",
                     "founder", "founders", "disksReturn", "formed", "clients", "seqs"} |-> 1]

TraceNodes == 1 .. StreamRun.nodes
TraceCheckpointEvery == StreamRun.every
TraceWindow == StreamRun.window
TraceWindows == 0 .. StreamRun.maxWindow
TraceBatchSizes == 1 .. StreamRun.batch
TraceAlpha == StreamRun.alpha
TraceMaxDisks == StreamRun.disks
TraceMaxSessions == StreamRun.sessions
TraceReads == 1 .. StreamRun.reads
TraceFounder == StreamRun.founder
TraceFounders == StreamRun.founders
TraceDisksReturn == StreamRun.disksReturn
TraceCommands == [clientID : 1 .. StreamRun.clients, seq : 1 .. StreamRun.seqs]
TraceLastSegment == 0
TraceSegment(i) == i

\* The first state, as in TraceInit, by variable.
StreamInit ==
    LET joining == IF StreamRun.formed THEN Nodes \ FirstMembers ELSE Nodes
        new == TLCEval([n \in Nodes |-> FirstStart(n, FirstMembers, joining)])
    IN  [v \in {Roles[i] : i \in DOMAIN Roles} \cup {"disk"} |-> [n \in Nodes |-> new[n][v]]]
        @@ [shelved |-> [n \in Nodes |-> Empty], msgs |-> UNION {new[n].out : n \in Nodes}, answers |-> {}, crashes |-> 0]
=============================================================================
