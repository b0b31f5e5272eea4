"""Stage 1 of a port: the Acceptor of spec/MultiPaxos.tla.

A handler changes its node x in place, and returns the messages to send. A real node
must sync x["acceptor"] to its disk before it sends them.
"""

from typing import Any, TypedDict

type Message = dict[str, Any]
type Proposal = dict[str, int]


class Ballot(TypedDict):
    n: int
    leader: int


class Vote(TypedDict):
    ballotNum: Ballot
    proposal: Proposal


class Acceptor(TypedDict):
    ballotNum: Ballot
    accepted: dict[int, Vote]
    first: int
    decided: int


class Replica(TypedDict):
    slot: int
    decisions: dict[int, Proposal]
    leader: int


class Disk(TypedDict):
    disk: int


class Node(TypedDict):
    """The parts of a node that this stage uses."""

    self: int
    acceptor: Acceptor
    replica: Replica
    disk: Disk


def less(b: Ballot, c: Ballot) -> bool:
    return (b["n"], b["leader"]) < (c["n"], c["leader"])


def reply(x: Node, m: Message, kind: str, **fields: object) -> list[Message]:
    return [{"type": kind, "from": x["self"], "to": m["from"], **fields}]


def promise(x: Node, m: Message) -> None:
    if less(x["acceptor"]["ballotNum"], m["ballotNum"]):
        x["acceptor"]["ballotNum"] = m["ballotNum"]
        x["replica"]["leader"] = m["from"]


def handle_prepare(x: Node, m: Message) -> list[Message]:
    a, ballot, disk = x["acceptor"], m["ballotNum"], x["disk"]["disk"]
    if less(ballot, a["ballotNum"]):
        return reply(x, m, "Preempted", slot=0, preemptedBy=a["ballotNum"])
    if m["slot"] < x["replica"]["slot"]:
        return []
    promise(x, m)
    votes = {slot: v for slot, v in a["accepted"].items() if slot >= m["slot"]}
    return reply(x, m, "Promise", ballotNum=ballot, disk=disk, acceptedProposals=votes)


def handle_accept(x: Node, m: Message) -> list[Message]:
    a, ballot, slot, proposal = x["acceptor"], m["ballotNum"], m["slot"], m["proposal"]
    if less(ballot, a["ballotNum"]):
        return reply(x, m, "Preempted", slot=slot, preemptedBy=a["ballotNum"])
    if slot < a["first"] or x["replica"]["decisions"].get(slot, proposal) != proposal:
        return []

    old = a["accepted"].get(slot)
    if old is None or old["ballotNum"] != ballot:
        a["accepted"][slot] = Vote(ballotNum=ballot, proposal=proposal)
        a["decided"] = x["replica"]["slot"]
    elif old["proposal"] != proposal:
        return []  # Two proposals in one ballot: the leader is faulty.
    promise(x, m)  # A vote is also a promise.
    return reply(x, m, "Accepted", slot=slot, ballotNum=ballot, disk=x["disk"]["disk"])


HANDLERS = {"Prepare": handle_prepare, "Accept": handle_accept}
