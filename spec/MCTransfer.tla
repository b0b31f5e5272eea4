------------------------------ MODULE MCTransfer ------------------------------
(* Transfer with two senders *)
EXTENDS Transfer

\* Both send the same state. The second also sends another encoding of the same slot's state.
MCWelcomes ==
    {[from |-> 1, slot |-> 1, text |-> <<"a", "b">>],
     [from |-> 2, slot |-> 1, text |-> <<"a", "b">>],
     [from |-> 2, slot |-> 1, text |-> <<"c", "d">>]}

Exact(text) == text
Same(text) == 0 \* a checksum that detects nothing
=============================================================================
