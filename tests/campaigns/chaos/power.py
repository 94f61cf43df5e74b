"""A node that records in a file which data would survive a power cut.

Usage: python -m tests.campaigns.chaos.power JOURNAL DATA CONFIG

A killed process leaves the page cache intact; a host that loses power does not. The node's disk writes a journal line
for each file that it creates, truncates or syncs, and for each directory that it syncs. After kill -9, `cut` simulates
the power cut: each file loses a random part of its unsynced data, and a file whose directory entry was not synced may
vanish.

Overwrites of synced bytes, and a rename without a sync of its directory, count as durable here; the simulator's disk
(tests/sim/inodes.py) is stricter.
"""

import os
import sys
from collections.abc import Sequence
from pathlib import Path
from random import Random

from kcli_server.__main__ import main
from kcli_server.log.os_disk import OsDisk, OsFile
from tests.support.servers.broker import Broker

MADE, SYNCED, CUT, NAMES, MOVED = "made", "synced", "cut", "names", "moved"


class Journal:
    """The journal of synced data. Each line is one write to the end of the file, and therefore complete or missing."""

    def __init__(self, path: str) -> None:
        self._fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o644)

    def note(self, what: str, *fields: object) -> None:
        os.write(self._fd, ("\t".join([what, *map(str, fields)]) + "\n").encode())


class JournalingFile:
    def __init__(self, file: OsFile, inode: int, journal: Journal) -> None:
        self._inode, self._journal = inode, journal
        self._file = file
        self.size, self.pread, self.pwritev, self.close = file.size, file.pread, file.pwritev, file.close

    def truncate(self, size: int) -> None:
        self._file.truncate(size)
        self._journal.note(CUT, self._inode, size)

    def sync(self) -> None:
        size = self._file.size()  # what is written meanwhile, in another thread, may not be covered
        self._file.sync()
        self._journal.note(SYNCED, self._inode, size)


class JournalingDisk(OsDisk):
    def __init__(self, journal: Journal, data: str) -> None:
        """`data` is the directory whose unsynced data may be lost. A sync of the volume syncs that whole directory."""
        self._journal, self._data = journal, data

    def open(self, path: str, *, create: bool = False) -> JournalingFile:  # type: ignore[override]
        new = create and not os.path.exists(path)
        file = super().open(path, create=create)
        inode = os.stat(path).st_ino
        if new:
            self._journal.note(MADE, inode, path)
        return JournalingFile(file, inode, self._journal)

    def replace(self, path: str, data: bytes) -> None:
        super().replace(path, data)
        self._journal.note(SYNCED, os.stat(path).st_ino, len(data))

    def rename(self, old: str, new: str) -> None:
        replaces = os.path.isfile(new)
        super().rename(old, new)
        self._journal.note(MOVED, old, new, int(replaces))

    def sync_dir(self, path: str) -> None:
        super().sync_dir(path)
        self._journal.note(NAMES, path)

    def sync_volume(self, path: str) -> None:
        sizes = [(status.st_ino, status.st_size) for status in map(os.stat, _files(self._data))]
        super().sync_volume(path)
        for inode, size in sizes:
            self._journal.note(SYNCED, inode, size)
        for directory, _, _ in os.walk(self._data):
            self._journal.note(NAMES, directory)


class FragileNode(Broker):
    """A node whose power can be cut."""

    @property
    def journal(self) -> Path:
        return self.directory / "journal"

    def start_command(self) -> list[str]:
        return [
            sys.executable,
            "-m",
            "tests.campaigns.chaos.power",
            str(self.journal),
            str(self.data),
            str(self.config),
        ]

    def cut_power(self, rng: Random) -> int:
        """Kill the node and discard unsynced data as a power cut would. Return how many bytes were lost."""
        self.kill()
        return cut(self.journal, self.data, rng)


def cut(journal: Path, directory: Path, rng: Random) -> int:
    """Remove from the files in `directory` what a power cut may destroy; return how many bytes were lost.

    Files that are not in the journal are older than it, and keep everything.
    """
    synced, unnamed = read(journal.read_text())
    lost = 0
    for path in _files(str(directory)):
        status = os.stat(path)
        durable = synced.get(status.st_ino, status.st_size)
        if path in unnamed and rng.random() < 0.5:
            os.remove(path)
            lost += status.st_size
        elif status.st_size > durable:
            size = rng.choice([durable, rng.randint(durable, status.st_size)])
            os.truncate(path, size)
            lost += status.st_size - size
    journal.write_text("")
    return lost


def read(journal: str) -> tuple[dict[int, int], set[str]]:
    """Parse the sync journal into (synced bytes by inode, paths whose directory entries are not synced)."""
    synced: dict[int, int] = {}
    unnamed: set[str] = set()
    for line in journal.splitlines():
        what, *fields = line.split("\t")
        if what == NAMES:
            unnamed = {path for path in unnamed if os.path.dirname(path) != fields[0]}
        elif what == MOVED:
            old, new, replaces = fields
            if replaces == "1":  # the name exists before and after the rename, so a power cut cannot remove it
                unnamed.discard(old)
                continue
            unnamed = {new + path[len(old) :] if f"{path}/".startswith(f"{old}/") else path for path in unnamed}
        elif what == MADE:
            synced[int(fields[0])] = 0
            unnamed.add(fields[1])
        elif what == SYNCED:
            synced[int(fields[0])] = int(fields[1])
        else:
            inode, size = map(int, fields)
            synced[inode] = min(synced.get(inode, size), size)
    return synced, unnamed


def _files(directory: str) -> list[str]:
    return sorted(os.path.join(where, name) for where, _, names in os.walk(directory) for name in names)


def _main(arguments: Sequence[str]) -> int:
    journal, data, *rest = arguments
    return main(rest, JournalingDisk(Journal(journal), data))


if __name__ == "__main__":
    sys.exit(_main(sys.argv[1:]))
