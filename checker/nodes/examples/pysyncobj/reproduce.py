"""PySyncObj alone loses an acknowledged write, with its own transport, threads and clock.

Three nodes listen on loopback. The others reach node A through a relay, which can be cut.
The exit code is 0 if the write is lost. With the argument "control", the log is not
compacted, and the exit code is 0 if the write is not acknowledged.
"""

import contextlib
import os
import select
import socket
import sys
import threading
import time
from collections.abc import Callable

from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated

LOOPBACK = "127.0.0.1"


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        servers = [socket.create_server((LOOPBACK, 0)) for _ in range(count)]
        return [stack.enter_context(server).getsockname()[1] for server in servers]


class Relay:
    """Forwards connections to a port at about 1.6 MB/s, while it is up."""

    def __init__(self, port: int, target: int) -> None:
        self.up, self.target = True, target
        self.listener = socket.create_server((LOOPBACK, port))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, _ = self.listener.accept()
            threading.Thread(target=self.forward, args=(client,), daemon=True).start()

    def forward(self, client: socket.socket) -> None:
        with (
            contextlib.suppress(OSError),
            client,
            socket.create_connection((LOOPBACK, self.target)) as server,
        ):
            while self.up:
                for source in select.select([client, server], [], [], 0.05)[0]:
                    if not (data := source.recv(16384)):
                        return
                    (server if source is client else client).sendall(data)
                    time.sleep(0.01)


class Store(SyncObj):  # type: ignore[misc]
    def __init__(self, name: str, names: list[str], **conf: object) -> None:
        others = [n for n in names if n != name]
        super().__init__(name, others, SyncObjConf(connectionRetryTime=0.5, **conf))
        self.items: dict[str, bytes] = {}

    @replicated  # type: ignore[untyped-decorator]
    def put(self, key: str, value: bytes) -> None:
        self.items[key] = value


def until(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"timed out before: {what}")
        time.sleep(0.1)
    print(what)


def main(control: bool) -> bool:
    # A node connects to those with lower addresses, so A must have the lowest.
    *ports, behind_relay = sorted(free_ports(4), key=str)
    names = [f"{LOOPBACK}:{port}" for port in ports]
    relay = Relay(ports[0], behind_relay)
    # The timeouts make A the first leader.
    bind = f"{LOOPBACK}:{behind_relay}"
    a = Store(names[0], names, bindAddress=bind, raftMinTimeout=1.5, raftMaxTimeout=2)
    others = [
        Store(name, names, raftMinTimeout=4, raftMaxTimeout=7, connectionTimeout=8)
        for name in names[1:]
    ]
    until(
        "A leads", lambda: a._isLeader() and all(o.raftLastApplied > 1 for o in others)
    )

    relay.up = False
    time.sleep(1)
    results: list[int] = []
    a.put("x", b"", callback=lambda _, error: results.append(error))
    until("A is cut off, and another leads", lambda: any(o._isLeader() for o in others))
    leader = next(o for o in others if o._isLeader())
    for i in range(10):  # The snapshot must have several chunks.
        leader.put(str(i), os.urandom(40_000), sync=True, timeout=60)
    if not control:
        leader.forceLogCompaction()
        until("that one has compacted its log", lambda: leader._getRaftLogSize() <= 2)

    relay.up = True
    until("A has caught up", lambda: "9" in a.items)
    acknowledged = results == [FAIL_REASON.SUCCESS]
    copies = sum("x" in node.items for node in [a, *others])
    print(f"the write of x is acknowledged: {acknowledged}; nodes with x: {copies}")
    return copies == 0 and acknowledged != control


if __name__ == "__main__":
    sys.exit(0 if main(sys.argv[1:] == ["control"]) else 1)
