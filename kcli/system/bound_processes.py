"""Programs that end with kcli, even after SIGKILL, but not with Ctrl-C: kcli may need them to finish its work."""

import os
import subprocess
import sys
import threading
from collections.abc import Sequence
from contextlib import suppress
from subprocess import DEVNULL, PIPE

from kcli.system import windows_api

# A subshell waits for a line on the pipe $0, or for its end, and then kills the program's own process group.
# If the program is in kcli's group, it ends the program's children, of which it is one, and kills the program.
_WATCHER = """(
  trap "" TERM; read _ <"/dev/fd/$0"; kill -s KILL -- "-$$"; pkill -P "$$"; kill -s KILL "$$"
) >/dev/null 2>&1 & exec "$@"
"""


class BoundProcess:
    """A running program, with pipes from its standard output and standard error. Raises OSError.

    shares_input     whether it gets kcli's standard input
    shares_terminal  whether it can open /dev/tty. It then gets Ctrl-C too
    """

    def __init__(self, command: Sequence[str], *, shares_input: bool, shares_terminal: bool) -> None:
        stdin = None if shares_input else DEVNULL
        self._is_killed = threading.Lock()
        if sys.platform == "win32":
            flags = subprocess.CREATE_NEW_PROCESS_GROUP
            self.process = subprocess.Popen(command, stdin=stdin, stdout=PIPE, stderr=PIPE, creationflags=flags)
            self._lifeline = windows_api.put_into_job(self.process.pid)
        else:
            watched_end, self._lifeline = os.pipe()
            with open(watched_end, "rb"):
                self.process = subprocess.Popen(
                    ["/bin/sh", "-c", _WATCHER, str(watched_end), *command],
                    stdin=stdin,
                    stdout=PIPE,
                    stderr=PIPE,
                    pass_fds=[watched_end],
                    start_new_session=not shares_terminal,
                )

    def kill(self) -> None:
        """End the program and its children. Any thread may call this, also repeatedly."""
        if not self._is_killed.acquire(blocking=False):
            return
        if sys.platform == "win32":
            windows_api.close_job(self._lifeline)
        else:
            with suppress(BrokenPipeError), open(self._lifeline, "wb") as lifeline:
                lifeline.write(b"\n")  # a forked process may keep the pipe open
