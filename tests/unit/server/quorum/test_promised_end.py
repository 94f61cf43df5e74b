"""The file that records up to which offset other nodes rely on this node's metadata log."""

import pytest

from kcli_server.quorum.promised_end import PROMISED_END, PromisedEnd, format_end, parse
from kcli_server.raft.log_view import NOTHING
from tests.sim.disk import MemoryDisk
from tests.unit.server.raft.nodes import at


def test_file_with_the_acknowledged_metadata_log_end_round_trips_with_or_without_sync() -> None:
    disk = MemoryDisk()
    disk.make_dirs("/log")
    file = PromisedEnd(disk, "/log")
    assert file.read() == NOTHING
    for end, durably in ((at(100, 5), False), (at(1_000, 5), False), (at(7, 6), True), (at(8, 6), False)):
        file.write(end, durably=durably)
        assert PromisedEnd(disk, "/log").read() == end
    file.close()
    assert disk.list("/log") == [PROMISED_END]


@pytest.mark.parametrize("torn", [b"", b"\n", format_end(at(99, 5))[:20], format_end(at(99, 5)).replace(b"9", b"8", 1)])
def test_corrupt_file_with_the_acknowledged_metadata_log_end_is_ignored(torn: bytes) -> None:
    assert parse(torn) == NOTHING
