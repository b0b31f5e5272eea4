----------------------------- MODULE MCArgument -----------------------------
(***************************************************************************)
(* The invariants of Argument.tla, as properties of a model. The prefix    *)
(* leaves their names free for what a user adds to Invariants.tla. The     *)
(* mutants in checker/tracetlc/testdata/shared show that each can fail.    *)
(***************************************************************************)
EXTENDS MC

TheArgument == INSTANCE Argument

Argument_AcceptorsTellTruth == [][TheArgument!AcceptorsTellTruth(msgs' \ msgs)]_vars
Argument_LeadersPromised == [][TheArgument!LeadersPromised]_vars
Argument_ProposalsSafe == [][TheArgument!ProposalsSafe(msgs' \ msgs)]_vars
Argument_ChosenInOneBallot == [][TheArgument!ChosenInOneBallot(msgs' \ msgs)]_vars
Argument_QuorumsIntersect == [][TheArgument!QuorumsIntersect(msgs' \ msgs)]_vars
Argument_ReadsConfirmed == [][TheArgument!ReadsConfirmed]_vars
Argument_SessionsNeverFall == [][TheArgument!SessionsNeverFall]_vars
=============================================================================
