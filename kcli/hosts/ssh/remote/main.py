"""The loop of the agent: it reads requests and writes responses, each a line of JSON."""

import json
import os
import sys
from collections.abc import Callable

from kcli.hosts.ssh.remote import files, host_state, kernels, operator_lock, ports, service
from kcli.hosts.ssh.remote.messages import MARK, Rejection, Request, Response


def main() -> None:
    open_ports, lock = ports.OpenPorts(), operator_lock.OperatorLock()
    handlers: dict[str, Callable[[Request], Response]] = {
        "ping": lambda request: {},
        "lock": lock.acquire,
        "describe": host_state.describe,
        "open-ports": open_ports.open,
        "close-ports": open_ports.close,
        "reach": ports.reach,
        "write": files.write,
        "unpack": files.unpack,
        "compile-kernels": kernels.compile_kernels,
        "query": service.query,
        "call": service.call,
        "serve": service.serve,
        "failure": service.failure,
        "retire": service.retire,
    }
    for line in iter(sys.stdin.buffer.readline, b""):
        request = json.loads(line)
        try:
            response = handlers[request["action"]](request)
        except Rejection as rejection:
            response = {"refused": str(rejection)}
        except EOFError:  # the session has ended
            return
        except OSError as error:
            path = f"{error.filename}: " if error.filename else ""
            response = {"refused": f"{path}{error.strerror or error}"}
        try:
            sys.stdout.write(f"{MARK}{json.dumps(response)}\n")
            sys.stdout.flush()
        except BrokenPipeError:  # the session has ended
            os._exit(0)
