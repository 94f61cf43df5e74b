"""Files that several processes of kcli may write: one at a time, and each file completely or not at all."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress

NEW = ".new"  # how a file is called until it is whole


@contextmanager
def lock_folder(folder: str) -> Iterator[None]:
    """Make a folder, and keep other calls of kcli from changing its files meanwhile. Raises OSError."""
    import fcntl  # most calls write nothing

    os.makedirs(folder, exist_ok=True)
    handle = os.open(folder, os.O_RDONLY)
    try:
        with suppress(OSError):  # some file systems have no locks: there the last write wins
            fcntl.flock(handle, fcntl.LOCK_EX)
        yield
    finally:
        os.close(handle)


def replace_file(path: str, text: str, encoding: str = "utf-8") -> None:
    """Put a text in the place of a file; a link to it stays one. Raises OSError: the file is as it was.

    To be called alone in the folder.
    """
    path = os.path.realpath(path)
    try:
        with open(path + NEW, "w", encoding=encoding) as file:
            with suppress(FileNotFoundError):
                os.fchmod(file.fileno(), os.stat(path).st_mode & 0o777)
            file.write(text)
            file.flush()
            os.fsync(file.fileno())  # else a crash of the system may leave an empty file of this name
        os.replace(path + NEW, path)
    except OSError:
        with suppress(OSError):
            os.remove(path + NEW)
        raise
