"""Batches being sent to a client: a range of a segment file, which is read in chunks as the socket accepts them.

Whatever happens to the log meanwhile, the client gets the bytes that were there when the batches were found, or an
error. A segment that retention or compaction removes from the log stays readable until the last such response is sent.
After a truncation other batches may be written in the same place: then these objects are invalid.

`send` passes pages of the file to the socket without a copy, and the pages change with the file. So only committed
batches are sent that way. A truncation keeps committed batches, except after an unclean election: then the segment gets
a new file, see `truncation`.
"""

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Protocol

from kcli_protocol.buffers import Socket
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.log.log_segment import LogSegment
from kcli_server.log.uncached_reads import UncachedPart
from kcli_server.ports import File


class LogOfRecords(Protocol):
    """The interface that `FileRecords` needs from a log while its batches are being sent."""

    hw: int  # only batches below the high watermark are sent without a copy
    leo: int

    def fence_on_error(self) -> AbstractContextManager[None]: ...

    def load_into_cache(self, part: UncachedPart, on_loaded: Callable[[], None]) -> None: ...


class FileRecords:
    """A range of record batches in a segment file, read as it is sent. Implements `kcli_protocol.buffers.Stored`."""

    __slots__ = ("_committed", "_log", "_position", "_segment", "_size", "_truncation_count")

    def __init__(self, log: LogOfRecords, segment: LogSegment, position: int, size: int, *, committed: bool) -> None:
        self._log = log
        self._segment = segment
        self._truncation_count = segment.truncation_count
        self._position = position
        self._size = size
        self._committed = committed

    def __len__(self) -> int:
        return self._size

    def read(self, start: int, size: int) -> bytes:
        """Read a part of the batches.

        Raises Rejected if the batches were truncated, their topic was deleted, or the disk failed.
        """
        with self._log.fence_on_error():
            data = self._file().pread(size, self._position + start)
        if len(data) < size:
            raise Rejected(ErrorCode.CORRUPT_MESSAGE, f"{self._segment.log_path} is shorter than it was.")
        return data

    def send(self, socket: Socket, start: int, size: int) -> int | None:
        if not self._committed:
            return None
        position = self._position + start
        with self._log.fence_on_error():
            sent = self._file().send(socket, size, position)
        if sent:
            self._segment.sent_up_to = max(self._segment.sent_up_to, position + sent)
        return sent

    def start_loading(self, start: int, size: int, on_loaded: Callable[[], None]) -> bool:
        with self._log.fence_on_error():
            if self._file().is_cached(size, self._position + start):
                return False
        self._log.load_into_cache(UncachedPart(self._segment.log_path, self._position + start, size), on_loaded)
        return True

    def _file(self) -> File:
        if self._segment.truncation_count != self._truncation_count:
            raise Rejected(ErrorCode.OFFSET_OUT_OF_RANGE, f"{self._segment.log_path} was truncated.")
        return self._segment.file()
