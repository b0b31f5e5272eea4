"""A node for `check nodes` around PySyncObj. It needs PYTHONHASHSEED=0.

The orders are "timeout", "heartbeat", "write NAME", "compact", "crash", "reconnect PEER",
and "disconnect PEER", after which the node knows that this connection is down.
"""

import ast
import gzip
import json
import logging
import pickle
import sys
from types import SimpleNamespace
from typing import Any

from pysyncobj import SyncObj, SyncObjConf, journal, replicated, syncobj
from pysyncobj.node import Node
from pysyncobj.transport import Transport

# The clock stands still, and nothing is random. Orders move the library's deadlines.
logging.disable()
syncobj.monotonicTime = lambda: 1000.0
syncobj.random = SimpleNamespace(random=lambda: 0.5)
syncobj.createPoller = lambda _: SimpleNamespace(poll=lambda _: None)
vars(gzip)["time"] = SimpleNamespace(time=lambda: 0)

# These private fields of SyncObj are part of the state as they are.
FIELDS = (
    "raftState",
    "raftCurrentTerm",
    "votedForNodeId",
    "votesCount",
    "raftLeader",
    "raftCommitIndex",
    "raftLastApplied",
    "raftNextIndex",
    "raftMatchIndex",
    "lastSerializedEntry",
    "forceLogCompaction",
    "commandsLocalCounter",
)


def label(command: bytes) -> str:
    """Returns the name of a write, or "" for an entry of the library."""
    return str(pickle.loads(command[1:])[1][0]) if command[0] == 0 else ""


class Wire(Transport):  # type: ignore[misc]
    def __init__(self, host: Host) -> None:
        super().__init__(None, None, None)
        self.host = host

    def send(self, node: Node, message: dict[str, Any]) -> bool:
        if not self.host.raft.isNodeConnected(node):
            return False
        # The receiver reads only "whole". The other fields are for reports.
        body: dict[str, object] = {
            k: v for k, v in message.items() if isinstance(v, (int, str))
        }
        if "serialized" in message:
            body["type"] = "snapshot_chunk"
        if message.get("entries"):
            body["entries"] = [label(command) for command, _, _ in message["entries"]]
        self.host.emit(node.id, **body, whole=repr(message))
        return True


class Machine(SyncObj):  # type: ignore[misc]
    @replicated  # type: ignore[untyped-decorator]
    def put(self, name: str) -> int:
        """Returns the index of the write."""
        return int(self.raftLastApplied) + 1


class Host:
    def __init__(self, name: str, names: list[str]) -> None:
        self.name, self.peers = name, [Node(n) for n in names if n != name]
        self.disk = journal.MemoryJournal()
        self.start()

    def start(self) -> None:
        syncobj.createJournal = lambda _: self.disk
        self.wire = Wire(self)
        conf = SyncObjConf(autoTick=False)
        self.raft = Machine(Node(self.name), self.peers, conf, transport=self.wire)
        for peer in self.peers:
            self.wire._onNodeConnected(peer)

    def emit(self, dest: str, **body: object) -> None:
        print(json.dumps({"src": self.name, "dest": dest, "body": body}))

    def get(self, field: str) -> Any:
        return getattr(self.raft, "_SyncObj__" + field)

    def write(self, name: str) -> None:
        def done(index: int, error: int) -> None:
            if not error:
                self.emit("c0", type="answer", call=name, index=index)

        self.raft.put(name, callback=done)

    def order(self, words: list[str]) -> bool:
        leads = self.raft._isLeader()
        verb, argument = words if len(words) == 2 else ("", "")
        peer = Node(argument.lower())
        if words == ["timeout"] and not leads:
            self.raft._SyncObj__raftElectionDeadline = 0
        elif words == ["heartbeat"] and leads:
            self.raft._SyncObj__newAppendEntriesTime = 0
        elif verb == "write" and leads:
            self.write(argument)
        elif words == ["compact"] and self.raft.raftLastApplied > self.disk[0][1] + 1:
            self.raft.forceLogCompaction()
            self.raft.doTick()
        elif verb == "disconnect" and self.raft.isNodeConnected(peer):
            self.wire._onNodeDisconnected(peer)
        elif verb == "reconnect":
            self.wire._onNodeDisconnected(peer)
            self.wire._onNodeConnected(peer)
        elif words == ["crash"]:
            self.start()
        else:
            return False
        self.raft.doTick()
        return True

    def receive(self, src: str, body: dict[str, Any]) -> bool:
        if not self.raft.isNodeConnected(Node(src)):
            return False
        self.wire._onMessageReceived(Node(src), ast.literal_eval(body["whole"]))
        self.raft.doTick()
        return True

    def status(self) -> None:
        log = self.disk[:]
        waiting = self.get("commandsWaitingCommit").items()
        state = [
            [self.get(field) for field in FIELDS],
            log,
            sorted((index, term) for index, calls in waiting for term, _ in calls),
            sorted(node.id for node in self.get("connectedNodes")),
            vars(self.get("serializer")),
        ]
        self.emit(
            "c0",
            type="status_ok",
            leads=self.raft._isLeader(),
            term=self.raft.raftCurrentTerm,
            first=log[0][1],
            commit=self.raft.raftLastApplied,
            log=[{"term": term, "data": label(command)} for command, _, term in log],
            state=repr(state),
        )
        sys.stdout.flush()


def main() -> None:
    for line in sys.stdin:
        message = json.loads(line)
        body, accepted = message["body"], True
        kind = body["type"]
        if kind == "init":
            host = Host(body["node_id"], body["node_ids"])
        elif kind == "status":
            host.status()
        elif kind == "order":
            accepted = host.order(body["order"].split())
        else:
            accepted = host.receive(message["src"], body)
        if not accepted:
            host.emit("c0", type="refuse")


if __name__ == "__main__":
    main()
