--------------------------- MODULE MCLogInvariants ---------------------------
(***************************************************************************)
(* Each property of Log can be broken, as MCInvariants shows for those of  *)
(* MultiPaxos: a sound log changes as none should.                         *)
(***************************************************************************)
EXTENDS Log

VARIABLES
    breaks, \* the properties that the last step should break
    broken  \* those that it broke

BreaksTheseAlone == broken = breaks

A == [clientID |-> 1, seq |-> 1]
B == [clientID |-> 1, seq |-> 2]
LogNoop == [clientID |-> 0, seq |-> 0]
After(machine) == [FirstState EXCEPT !.machine = machine]
Answered(c, slot) == [clientID |-> c.clientID, seq |-> c.seq, slot |-> slot]

\* A was decided twice, and had its effect once. Node 2 has executed slot 1.
SoundLog ==
    /\ called = {A, B}
    /\ log = <<A, B, A>>
    /\ states = <<After(<<>>), After(<<A>>), After(<<A, B>>), After(<<A, B>>)>>
    /\ copies = <<[slot |-> 4, state |-> states[4]], [slot |-> 2, state |-> states[2]]>>
    /\ reads = <<NoRead, NoRead>>
    /\ answers = {Answered(A, 1)}
    /\ breaks = {}
    /\ broken = {}

Holds == [OneMachine |-> OneMachine, EffectOnce |-> EffectOnce, AnswersFollow |-> AnswersFollow, OnlyCalled |-> OnlyCalled]
HoldsOfStep == [LogOnlyGrows |-> LogOnlyGrows!1!1]
Broken == {name \in DOMAIN Holds : ~Holds'[name]} \cup {name \in DOMAIN HoldsOfStep : ~HoldsOfStep[name]}

Becomes(names, c, l, m, a) ==
    breaks' = names /\ called' = c /\ log' = l /\ copies' = m /\ answers' = a /\ UNCHANGED <<states, reads>>

BreakOne ==
    /\ breaks = {}
    /\ \/ Becomes({"OneMachine"}, called, log, [copies EXCEPT ![2].state.machine = <<B>>], answers)
       \* Two nodes disagree on the members after the same slots.
       \/ Becomes({"OneMachine"}, called, log, [copies EXCEPT ![1] = [copies[2] EXCEPT !.state.members = {1}]], answers)
       \/ Becomes({"EffectOnce"}, called, log, [copies EXCEPT ![1].state.machine = <<A, A>>], answers)
       \* The answer to A names the slot of B, or there are two.
       \/ Becomes({"AnswersFollow"}, called, log, copies, answers \cup {Answered(A, 2)})
       \/ Becomes({"AnswersFollow"}, called, log, copies, answers \cup {Answered(A, 3)})
       \* Nobody called B.
       \/ Becomes({"OnlyCalled"}, {A}, log, copies, answers)
       \* A slot is forgotten, or decided again, or an answer is taken back.
       \/ Becomes({"LogOnlyGrows"}, called, <<A, B>>, copies, answers)
       \/ Becomes({"LogOnlyGrows"}, called, <<A, B, LogNoop>>, copies, answers)
       \/ Becomes({"LogOnlyGrows"}, called, log, copies, {})
    /\ broken' = Broken
=============================================================================
