"""Write files and unpack archives on this host. Each file is replaced atomically.

Source: flock(2).
"""

import contextlib
import errno
import fcntl
import io
import os
import shutil
import stat
import sys
import tarfile
from collections.abc import Iterator
from typing import IO

from kcli.hosts.ssh.remote.messages import Rejection, Request, Response

CHUNK = 1 << 20


def read_text(path: str) -> str | None:
    """Return the contents of a file, or None if it does not exist."""
    try:
        with open(path, encoding="utf-8", errors="surrogateescape", newline="") as file:
            return file.read()
    except FileNotFoundError:
        return None


def make_parents(path: str) -> None:
    """Create the missing parents of a path. Whatever the umask is, the nodes' user can pass through them."""
    parent = os.path.dirname(os.path.abspath(path))
    if not os.path.exists(parent):
        make_parents(parent)
        os.makedirs(parent, exist_ok=True)
        os.chmod(parent, os.stat(parent).st_mode | stat.S_IXGRP | stat.S_IXOTH)


@contextlib.contextmanager
def locked(home: str) -> Iterator[None]:
    """Hold an exclusive file lock on the directory `home`.

    Waits for other ssh sessions, which may still be running after their client has disconnected.
    """
    make_parents(home)
    os.makedirs(home, exist_ok=True)
    with open(os.path.join(home, ".lock"), "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@contextlib.contextmanager
def _writing(path: str) -> Iterator[None]:
    """Turn a disk-full error while writing `path` into a Rejection that includes the mount point."""
    try:
        yield
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        directory = mount_point(path)
        raise Rejection(f"Cannot write {path}: no space left on the disk that is mounted at {directory}") from error


def mount_point(path: str) -> str:
    while not os.path.ismount(path):
        path = os.path.dirname(path)
    return path


def write(request: Request) -> Response:
    """Write the request's `files`, a mapping of path to (content, mode)."""
    with locked(request["home"]):
        for path, (text, mode) in request["files"].items():
            with _writing(path):
                os.makedirs(os.path.dirname(path), exist_ok=True)
                _replace(path, mode, io.BytesIO(text.encode("utf-8", "surrogateescape")))
    return {}


def _replace(path: str, mode: int, content: IO[bytes]) -> None:
    """Replace a file atomically. An existing file keeps its owner, since nodes may run as another user."""
    part = f"{path}.kcli-part"
    try:
        with open(os.open(part, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "wb") as file:
            shutil.copyfileobj(content, file)
            os.fchmod(file.fileno(), mode)
            if os.geteuid() == 0 and os.path.exists(path):
                before = os.stat(path)
                os.fchown(file.fileno(), before.st_uid, before.st_gid)
        os.replace(part, path)
    except BaseException:
        with contextlib.suppress(FileNotFoundError):
            os.remove(part)
        raise


class Attachment:
    """The `length` bytes that follow a request on standard input."""

    def __init__(self, length: int) -> None:
        self._remaining = length

    def read(self, size: int) -> bytes:
        """Read the next bytes from the standard input. Raises EOFError if the session has ended."""
        data = sys.stdin.buffer.read(min(size, self._remaining))
        if not data and self._remaining:
            raise EOFError
        self._remaining -= len(data)
        return data

    def skip(self) -> None:
        while self.read(CHUNK):
            pass


def unpack(request: Request) -> Response:
    """Unpack the archive that follows the request into the directory `into`.

    whole  create the directory only once the whole archive is unpacked; keep an existing directory
    below  unpack only this directory of the archive
    """
    attachment = Attachment(request["bytes"])
    try:
        if request["whole"]:
            _unpack_whole(request, attachment)
        else:
            _make_directory(request["into"])
            _unpack(attachment, request["into"], request["below"])
    finally:
        attachment.skip()  # the next request follows it
    return {}


def _unpack_whole(request: Request, attachment: Attachment) -> None:
    into = request["into"]
    part = f"{into}.part"
    with locked(request["home"]):
        shutil.rmtree(part, ignore_errors=True)
        try:
            with _writing(part):
                os.makedirs(part)
            _unpack(attachment, part, request["below"])
            if not os.path.exists(into):
                os.replace(part, into)
        finally:
            shutil.rmtree(part, ignore_errors=True)


def _make_directory(path: str) -> None:
    """Create a directory with its parents. Raises Rejection if there is a file with this name."""
    if os.path.lexists(path) and not os.path.isdir(path):
        raise Rejection(f"{path} is a file, not a directory.")
    with _writing(path):
        os.makedirs(path, exist_ok=True)


def _unpack(attachment: Attachment, directory: str, below: str) -> None:
    with tarfile.open(fileobj=attachment, mode="r|*") as archive:  # type: ignore[call-overload]  # it only reads
        for member in archive:
            name = f"{member.name}/".removeprefix("./").removeprefix(below).rstrip("/")
            if name.startswith("/") or ".." in name.split("/"):
                raise Rejection(f"{member.name}: this path is outside the target directory.")
            path = os.path.join(directory, name)
            with _writing(path):
                _extract(archive, member, path)


def _extract(archive: tarfile.TarFile, member: tarfile.TarInfo, path: str) -> None:
    if member.isdir():
        os.makedirs(path, exist_ok=True)
        return
    os.makedirs(os.path.dirname(path), exist_ok=True)
    content = archive.extractfile(member)
    if content is None:
        raise Rejection(f"{member.name} is neither a file nor a directory.")
    _replace(path, member.mode & 0o777, content)
    os.utime(path, (member.mtime, member.mtime))
