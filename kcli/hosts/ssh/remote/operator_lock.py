"""Only one operator at a time can change a cluster: the first one holds a lock until its session ends.

Source: flock(2).
"""

import contextlib
import fcntl
import json
import os

from kcli.hosts.ssh.remote.files import read_text
from kcli.hosts.ssh.remote.messages import Request, Response
from kcli.hosts.ssh.remote.processes import wait_for

PATIENCE_S = 20.0  # after an interrupt, the other operator's agent still finishes its current request


class OperatorLock:
    def __init__(self) -> None:
        self._directory: int | None = None

    def acquire(self, request: Request) -> Response:
        """Lock the cluster's directory, and record the request's `operator` there for other operators to see.

        taken_by, pid  in the response: the operator who holds the lock (None on success), and their agent's pid
        """
        home = request["home"]
        if not os.path.isdir(home):  # the cluster is new here
            return {"taken_by": None}
        if self._directory is None:
            self._directory = os.open(home, os.O_RDONLY)  # stays open, and locked, until this process ends
        note = os.path.join(home, ".operator")
        if not wait_for(self._try_lock, PATIENCE_S):
            holder = json.loads(read_text(note) or "{}")
            return {"taken_by": holder.get("operator", "an unknown operator"), "pid": holder.get("pid")}
        with contextlib.suppress(OSError), open(note, "w", encoding="utf-8") as file:  # the lock works without it
            file.write(json.dumps({"operator": request["operator"], "pid": os.getpid()}))
        return {"taken_by": None}

    def _try_lock(self) -> bool:
        assert self._directory is not None
        try:
            fcntl.flock(self._directory, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
        return True
