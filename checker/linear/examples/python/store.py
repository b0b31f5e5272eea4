"""Records the histories of five clients that write and read three keys in Redis.

usage: store.py PRIMARY READS DIRECTORY
"""

import json
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

primary, reads, directory = sys.argv[1:]
run = time.time_ns()  # Makes the keys differ from those of earlier runs.


def send(address: str, command: str) -> str | None:
    host, port = address.rsplit(":", 1)
    with socket.create_connection((host, int(port)), timeout=5) as connection:
        connection.sendall(f"{command}\r\n".encode())
        replies = connection.makefile(newline="\r\n")
        reply = replies.readline()
        if reply == "$-1\r\n":  # The key is missing.
            return None
        if reply.startswith("$"):  # The value follows its length.
            reply = replies.readline()
        if reply.startswith("-") or not reply.endswith("\r\n"):
            raise OSError(f"unexpected reply {reply!r}")
        return reply.strip("+\r\n")


def client(process: int) -> None:
    with open(Path(directory, f"client-{process}.json"), "w") as history:
        for i in range(100):
            key, value = f"k{i // 2 % 3}-{run}", f"v{process}-{i}"
            operation: dict[str, object] = {"process": process, "key": key}
            if i % 2 == 0:
                node, command = primary, f"SET {key} {value}"
                operation.update(f="write", value=value, node=node)
            else:
                node, command = reads, f"GET {key}"
                operation.update(f="read", node=node)

            operation["call"] = time.perf_counter_ns()
            try:
                operation["result"] = send(node, command)
            except OSError as error:
                operation["error"] = repr(error)
            operation["return"] = time.perf_counter_ns()
            print(json.dumps(operation), file=history)


Path(directory).mkdir(exist_ok=True)
with ThreadPoolExecutor(5) as pool:
    list(pool.map(client, range(5)))
