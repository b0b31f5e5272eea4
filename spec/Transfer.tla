------------------------------ MODULE Transfer ------------------------------
(***************************************************************************)
(* Chunked transfer of a large Welcome (a snapshot): the protocol of       *)
(* impl/transport/chunked. To the nodes it looks like the network that MultiPaxos   *)
(* assumes: a Welcome that was sent may arrive at any time, repeatedly or  *)
(* never, and no other Welcome arrives.                                    *)
(*                                                                         *)
(* A receiver may time out at any moment, which covers every choice of     *)
(* timeouts. As in MultiPaxos, any message may be delivered at any later   *)
(* time, repeatedly or never.                                              *)
(***************************************************************************)
EXTENDS Integers, Sequences

CONSTANTS
    Welcomes, \* those that nodes may send: records with from, slot and text, a sequence of pieces
    Sum(_),   \* the checksum of a text. It must differ for different texts of the same slot and size
    None

VARIABLES
    sent,     \* the Welcomes that nodes have sent
    given,    \* per sender: the Welcome that it offers, or None
    fetched,  \* None, or from (the sender), name (of the snapshot) and pieces (number -> text)
    arrived,  \* the Welcomes that the receiver's node got
    msgs      \* every message of this protocol that was ever sent

vars == <<sent, given, fetched, arrived, msgs>>

Senders == {w.from : w \in Welcomes}

\* States with the same name are the same.
Name(w) == [slot |-> w.slot, size |-> Len(w.text), sum |-> Sum(w.text)]

TransferInit ==
    /\ sent = {}
    /\ given = [s \in Senders |-> None]
    /\ fetched = None
    /\ arrived = {}
    /\ msgs = {}

-----------------------------------------------------------------------------
(* The sender                                                               *)

\* A node offers a Welcome, which replaces its previous one.
Send(w) ==
    /\ sent' = sent \cup {w}
    /\ given' = [given EXCEPT ![w.from] = w]
    /\ msgs' = msgs \cup {[type |-> "Offer", from |-> w.from, name |-> Name(w)]}
    /\ UNCHANGED <<fetched, arrived>>

\* The receiver requests a missing piece, and the sender responds. This is one step, because a lost
\* or late request has the same effect as a lost or late response.
HandleWant(s) ==
    /\ fetched # None /\ fetched.from = s
    /\ given[s] # None /\ Name(given[s]) = fetched.name
    /\ \E piece \in 1 .. fetched.name.size \ DOMAIN fetched.pieces :
        msgs' = msgs \cup {[type |-> "Piece", name |-> fetched.name, piece |-> piece, text |-> given[s].text[piece]]}
    /\ UNCHANGED <<sent, given, fetched, arrived>>

RestartSender(s) ==
    /\ given' = [given EXCEPT ![s] = None]
    /\ UNCHANGED <<sent, fetched, arrived, msgs>>

-----------------------------------------------------------------------------
(* The receiver                                                             *)

\* An offer of the same snapshot resumes the transfer from the new sender. Any other offer restarts
\* it.
HandleOffer(m) ==
    /\ m.type = "Offer"
    /\ fetched' = [from |-> m.from, name |-> m.name,
                   pieces |-> IF fetched # None /\ fetched.name = m.name THEN fetched.pieces ELSE <<>>]
    /\ UNCHANGED <<sent, given, arrived, msgs>>

\* With the last piece, the node gets the Welcome.
HandlePiece(m) ==
    /\ m.type = "Piece"
    /\ fetched # None /\ fetched.name = m.name /\ m.piece \notin DOMAIN fetched.pieces
    /\ LET known == DOMAIN fetched.pieces \cup {m.piece}
           pieces == [p \in known |-> IF p = m.piece THEN m.text ELSE fetched.pieces[p]]
       IN  IF known = 1 .. m.name.size
           THEN /\ fetched' = None
                /\ arrived' = arrived \cup {[from |-> fetched.from, slot |-> m.name.slot, text |-> pieces]}
           ELSE /\ fetched' = [fetched EXCEPT !.pieces = pieces]
                /\ UNCHANGED arrived
    /\ UNCHANGED <<sent, given, msgs>>

RestartReceiver ==
    /\ fetched' = None
    /\ UNCHANGED <<sent, given, arrived, msgs>>

-----------------------------------------------------------------------------

TransferNext ==
    \/ \E w \in Welcomes : Send(w)
    \/ \E s \in Senders : HandleWant(s)
    \/ \E s \in Senders : RestartSender(s)
    \/ \E m \in msgs : HandleOffer(m)
    \/ \E m \in msgs : HandlePiece(m)
    \/ RestartReceiver

TransferSpec == TransferInit /\ [][TransferNext]_vars

\* What arrives was sent.
OnlySent == arrived \subseteq sent
=============================================================================
