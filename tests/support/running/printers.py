"""The surroundings of the console consumer's printers: fetched chunks, an output, and a member of a group."""

from types import SimpleNamespace

from kcli.client.consumer.fetch_request import FetchedPartition
from kcli.client.consumer.fetched_chunks import BatchRules, ChunkSplitter
from kcli_protocol.records import build
from kcli_protocol.records.batch import Record

ALL = 1 << 40


def chunks_of(batches, start=0, aborted=(), corrupt=None, partition=0):
    fetched = FetchedPartition("t", partition, 0, -1, -1, 0, tuple(aborted), memoryview(b"".join(batches)))
    return ChunkSplitter(fetched, start, BatchRules(committed=True, check_crcs=True, corrupt=corrupt)).split()


def single_batches(values):
    return [build.build([Record(0, 5, None, value)], base_offset=offset) for offset, value in enumerate(values)]


class FullOutput:
    """An output that accepts `room` bytes, and then raises BrokenPipeError."""

    in_flight_bytes = 0

    def __init__(self, room):
        self.room = room
        self.text = b""

    def write(self, data, timeout_ms):
        if not self.room:
            raise BrokenPipeError
        size = min(self.room, len(data))
        self.room -= size
        self.text += data[:size]
        return size


def member(read_offsets, keep_membership=None):
    return SimpleNamespace(
        mark_read=read_offsets.update,
        has_left=False,
        keep_membership=keep_membership,
        with_heartbeats=lambda items, prepare: items,
    )
