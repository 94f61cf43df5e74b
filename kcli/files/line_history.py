"""Input history that persists between interactive sessions, in a file that only the user can read."""

import os
from contextlib import suppress
from typing import TYPE_CHECKING

from kcli.errors import Failure
from kcli.files import user_directories

if TYPE_CHECKING:
    from prompt_toolkit.history import History

MOST_BYTES, LONGEST_REMEMBERED = 1 << 20, 1 << 16


def open_history(name: str) -> History:
    """Return the input history stored as `name` in kcli's state directory.

    If the stored history is unusable, return an in-memory history.
    """
    from prompt_toolkit.history import FileHistory, InMemoryHistory  # takes long to import

    class BestEffortHistory(FileHistory):
        def store_string(self, string: str) -> None:
            if len(string) <= LONGEST_REMEMBERED:
                with suppress(OSError):  # the line is still accepted
                    super().store_string(string)

    try:
        path = os.path.join(user_directories.state_directory(), name)
        os.makedirs(user_directories.state_directory(), mode=0o700, exist_ok=True)
        with open(os.open(path, os.O_CREAT | os.O_RDWR, 0o600), "r+b") as file:
            os.fchmod(file.fileno(), 0o600)
            if (size := os.fstat(file.fileno()).st_size) > MOST_BYTES:
                file.seek(size - MOST_BYTES // 2)
                _, _, recent = file.read().partition(b"\n#")
                file.seek(0)
                file.write(b"\n#" + recent)
                file.truncate()
    except OSError, Failure:
        return InMemoryHistory()
    return BestEffortHistory(path)
