"""promised-end: the file that stores how far this node has acknowledged the metadata log to other nodes.

It is in the log's directory, and is written before each fetch that acknowledges more, so that log corruption is
detected at the next start. It is one line of fixed length, written in place and not synced: after a process crash it
has the latest value; after a power cut it may have an older value, which is lower but still true. A corrupt line is
ignored.
"""

import logging
from zlib import crc32

from kcli_protocol.ids import NodeId, RaftEpoch
from kcli_server.ports import Disk, File
from kcli_server.raft.log_view import NOTHING, LogView
from kcli_server.raft.rpc import OffsetAndEpoch

logger = logging.getLogger(__name__)

PROMISED_END = "promised-end"


class PromisedEnd:
    def __init__(self, disk: Disk, directory: str) -> None:
        self._disk = disk
        self._path = f"{directory}/{PROMISED_END}"
        self._file: File | None = None

    def read(self) -> OffsetAndEpoch:
        try:
            return parse(self._disk.read(self._path))
        except FileNotFoundError:
            return NOTHING

    def write(self, end: OffsetAndEpoch, *, durably: bool) -> None:
        """Store the acknowledged end of the log: durably by replacing the file, or in place without a sync.

        Raises OSError.
        """
        if durably:
            self.close()
            self._disk.replace(self._path, format_end(end))
            return
        if self._file is None:
            self._file = self._disk.open(self._path, create=True)
        self._file.pwritev([format_end(end)], 0)

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None

    def log_corruption(self, node: NodeId, log: LogView) -> None:
        """Log an error because the metadata log lacks records that this node has acknowledged."""
        logger.error(
            "The metadata log of node %d is corrupt: it ends at offset %d, but was acknowledged up to %d. This node "
            "will not stand for election until it has fetched the rest, so keep the other controllers running. If "
            "none has it, remove %s and restart, which loses the latest metadata changes.",
            node, log.end_offset, log.promised.offset, self._path,
        )  # fmt: skip


def format_end(end: OffsetAndEpoch) -> bytes:
    text = b"%019d %010d" % end
    return b"%s %08x\n" % (text, crc32(text))


def parse(data: bytes) -> OffsetAndEpoch:
    text, _, check = data.strip().rpartition(b" ")
    if check != b"%08x" % crc32(text):
        return NOTHING
    offset, epoch = text.split()
    return OffsetAndEpoch(int(offset), RaftEpoch(int(epoch)))
