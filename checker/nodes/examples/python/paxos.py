"""Single-decree Paxos. With --own-value, proposers ignore the votes in promises."""

import json
import sys
from typing import Any


class Node:
    def __init__(self, name: str, peers: list[str]) -> None:
        self.name, self.peers = name, peers
        self.promised, self.vote = 0, (0, "")  # acceptor: the vote is (ballot, value)
        self.value, self.decided = "", ""  # proposer
        self.promises: dict[str, tuple[int, str]] = {}
        self.accepts: dict[str, bool] = {}

    def send(self, dests: list[str], **body: object) -> None:
        for dest in dests:
            print(json.dumps({"src": self.name, "dest": dest, "body": body}))

    def handle(self, src: str, body: dict[str, Any]) -> None:
        quorum, ballot = len(self.peers) // 2 + 1, body.get("ballot", 0)
        kind = body["type"]
        if kind == "order":  # "propose VALUE", once per node; its number is its ballot
            self.value = body["order"].removeprefix("propose ")
            self.send(self.peers, type="prepare", ballot=int(self.name[1:]))
        elif kind == "prepare" and ballot > self.promised:
            self.promised = ballot
            self.send([src], type="promise", ballot=ballot, vote=self.vote)
        elif kind == "promise" and len(self.promises) < quorum:
            self.promises[src] = tuple(body["vote"])
            if len(self.promises) == quorum:
                if "--own-value" not in sys.argv:
                    self.value = max(self.promises.values())[1] or self.value
                self.send(self.peers, type="accept", ballot=ballot, v=self.value)
        elif kind == "accept" and ballot >= self.promised:
            self.promised, self.vote = ballot, (ballot, body["v"])
            self.send([src], type="accepted", ballot=ballot)
        elif kind == "accepted" and not self.decided:
            self.accepts[src] = True
            if len(self.accepts) == quorum:
                self.decided = self.value
        elif kind == "status":
            log = [{"data": self.decided}] if self.decided else []
            status = {"commit": len(log), "log": log, "state": vars(self)}
            self.send([src], type="status_ok", **status)
            sys.stdout.flush()
        elif kind == "evaluate":  # the only condition is "a value is decided"
            holds = any(state["decided"] for state in body["states"])
            self.send([src], type="evaluate_ok", holds=holds)


node = Node("", [])
for line in sys.stdin:
    message = json.loads(line)
    if message["body"]["type"] == "init":
        node = Node(message["body"]["node_id"], message["body"]["node_ids"])
    else:
        node.handle(message["src"], message["body"])
