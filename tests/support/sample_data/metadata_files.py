"""Writes sample metadata log files, with every kind of record, into this directory.

Usage: python -m tests.support.sample_data.metadata_files

rich.checkpoint, first.log          a snapshot, and a segment from the first record on
log/__cluster_metadata-0            a whole log: an old snapshot, and two segments that go on from there
torn.checkpoint, flipped.checkpoint, odd.checkpoint, empty.checkpoint   what disks and people make of one
"""

from collections.abc import Sequence
from pathlib import Path
from uuid import UUID

from kcli_protocol.ids import BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, ProducerId, TopicId
from kcli_protocol.records import batch, build, control
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.record_format import encode
from kcli_server.quorum.metadata_snapshots import SnapshotId, file_bytes

LATEST = 30
BEGAN_MS = 1_700_000_000_120
EPOCH = 3


def id_(number: int) -> UUID:
    return UUID(int=0x4000_8000_0000_0000_0000 + number * 0x0101_0101 + (number << 120))


PLAIN, SECURE = r.EndPoint("PLAINTEXT", "one.example", 9092, 0), r.EndPoint("EXTERNAL", "one.example", 9094, 3)
FEATURES = (r.FeatureRange("metadata.version", 7, LATEST), r.FeatureRange("group.version", 1, 1))
ORDERS, PAYMENTS = TopicId(id_(1)), TopicId(id_(2))
RECORDS: tuple[r.Record, ...] = (
    r.FeatureLevelRecord("metadata.version", LATEST),
    r.FeatureLevelRecord("group.version", 1),
    r.RegisterBrokerRecord(
        NodeId(1), False, id_(11), BrokerEpoch(7), (PLAIN, SECURE), FEATURES, "a", False, False,
        (DirectoryId(id_(21)),), (),
    ),
    r.RegisterBrokerRecord(
        NodeId(10), False, id_(12), BrokerEpoch(8), (PLAIN,), FEATURES, None, True, True,
        (DirectoryId(id_(22)), DirectoryId(id_(23))), (DirectoryId(id_(23)),),
    ),
    r.RegisterBrokerRecord(NodeId(2), False, id_(14), BrokerEpoch(9), (PLAIN,), FEATURES, None, True),
    r.RegisterControllerRecord(NodeId(1), id_(13), False, (PLAIN,), FEATURES),
    r.TopicRecord("orders", ORDERS),
    r.PartitionRecord(
        0, ORDERS, (NodeId(1), NodeId(10)), (NodeId(1),), (), (), NodeId(1), LeaderEpoch(4), 6,
        (DirectoryId(id_(21)), DirectoryId(id_(22))), 0, (NodeId(10),), (NodeId(10),),
    ),
    r.PartitionRecord(
        10, ORDERS, (NodeId(1), NodeId(10)), (NodeId(1),), (NodeId(10),), (NodeId(1),), NodeId(-1), LeaderEpoch(0), 0,
        (DirectoryId(id_(21)), DirectoryId(id_(22))), 1,
    ),
    r.TopicRecord("payments.eu", PAYMENTS),
    r.ConfigRecord(2, "orders", "retention.ms", "1000"),
    r.ConfigRecord(4, "", "min.insync.replicas", "1"),
    r.ConfigRecord(4, "1", "log.cleaner.threads", "2"),
    r.ConfigRecord(32, "readers", "consumer.session.timeout.ms", "45000"),
    r.ConfigRecord(16, "all", "interval.ms", "1000"),
    r.ClientQuotaRecord(
        (r.QuotaEntity("user", "ann"), r.QuotaEntity("client-id", "app (1)")), "request_percentage", 12.5
    ),
    r.ClientQuotaRecord((r.QuotaEntity("ip", "10.0.0.1"),), "connection_creation_rate", 2.0),
    r.ClientQuotaRecord((r.QuotaEntity("user", "bob"),), "producer_byte_rate", 20480000.0),
    r.ProducerIdsRecord(NodeId(1), BrokerEpoch(7), ProducerId(3000)),
    r.AccessControlEntryRecord(id_(31), 2, "ord", 4, "User:ann", "*", 3, 3),
    r.AccessControlEntryRecord(id_(32), 4, "kafka-cluster", 3, "User:bob", "10.0.0.1", 12, 2),
    r.UserScramCredentialRecord("ann", 1, b"salt", b"stored", b"server", 4096),
    r.DelegationTokenRecord("User:ann", "User:bob", ("User:carl", "User:dave"), 1, 3, 2, "token-1"),
)  # fmt: skip


def snapshot(records: Sequence[r.Record] = RECORDS) -> bytes:
    return file_bytes(records, (), LATEST, epoch=EPOCH, last_timestamp_ms=BEGAN_MS, now_ms=BEGAN_MS)


def written(records: Sequence[r.Record], base_offset: int, *, epoch: int = EPOCH) -> bytes:
    """Encode metadata records as one batch of the log."""
    encoded = [batch.Record(0, BEGAN_MS + base_offset, None, encode(record, LATEST)) for record in records]
    return build.build(encoded, base_offset=base_offset, leader_epoch=epoch)


def first_segment() -> bytes:
    """Build a segment from offset 0: all of RECORDS, an aborted transaction, and a completed transaction."""
    out = control.batch_of([control.LeaderChange(1, (), ())], leader_epoch=1, timestamp_ms=BEGAN_MS)
    offset = 1
    for records in (
        RECORDS[:5],
        RECORDS[5:],
        [r.BeginTransactionRecord("aborted"), r.TopicRecord("unseen", TopicId(id_(3)))],
        [r.RemoveTopicRecord(PAYMENTS), r.AbortTransactionRecord("why not")],
        [r.BeginTransactionRecord("ended"), r.TopicRecord("seen", TopicId(id_(4))), r.EndTransactionRecord()],
    ):
        out += written(records, offset)
        offset += len(records)
    return out


def write_log(directory: Path) -> None:
    """Write a snapshot up to offset 100, and segments that create two topics, delete one, and open a transaction."""
    directory.mkdir(parents=True)
    (directory / SnapshotId(100, EPOCH).file_name).write_bytes(snapshot())
    new = [r.TopicRecord("new", TopicId(id_(3))), r.TopicRecord("gone", TopicId(id_(4)))]
    (directory / f"{90:020}.log").write_bytes(
        written([r.NoOpRecord()] * 10, 90)
        + control.batch_of([control.LeaderChange(1, (), ())], base_offset=100, leader_epoch=4, timestamp_ms=BEGAN_MS)
        + written(new, 101, epoch=4)
    )
    (directory / f"{103:020}.log").write_bytes(
        written([r.RemoveTopicRecord(TopicId(id_(4)))], 103, epoch=4)
        + written([r.BeginTransactionRecord("open"), r.TopicRecord("unseen", TopicId(id_(5)))], 104, epoch=4)
    )


def main() -> None:
    data = snapshot()
    Path("rich.checkpoint").write_bytes(data)
    Path("torn.checkpoint").write_bytes(data[:-100])
    Path("flipped.checkpoint").write_bytes(data[:400] + bytes([data[400] ^ 1]) + data[401:])
    Path("odd.checkpoint").write_text("not a log")
    Path("empty.checkpoint").write_bytes(b"")
    Path("first.log").write_bytes(first_segment())
    write_log(Path("log/__cluster_metadata-0"))


if __name__ == "__main__":
    main()
