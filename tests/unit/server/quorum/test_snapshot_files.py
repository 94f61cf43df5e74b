"""A node's own snapshot can be finished after it has installed a later one from the leader."""

from kcli_server.quorum.metadata_snapshots import SnapshotId, Snapshots
from kcli_server.quorum.snapshot_generator import SnapshotGenerator, SnapshotLimits
from tests.support.server_parts.logs import new_disk


def test_removing_the_outdated_snapshot_leaves_the_fetched_one() -> None:
    disk = new_disk()
    limits = SnapshotLimits(bytes_between=1000, interval_ms=0, retention_bytes=-1, retention_ms=-1)
    generator = SnapshotGenerator(Snapshots(disk, "/data"), limits)
    outdated, fetched = SnapshotId(10, 1), SnapshotId(50, 2)
    generator.store(fetched, 0, b"an attempt that was abandoned")
    generator.store(fetched, 0, b"from the ")
    generator.store(fetched, 9, b"leader")
    generator.finish(fetched)
    generator.write(outdated, b"own")

    generator.remove(outdated)

    assert disk.list("/data") == [fetched.file_name]
    assert generator.piece(fetched, 0, 100) == (15, b"from the leader")
