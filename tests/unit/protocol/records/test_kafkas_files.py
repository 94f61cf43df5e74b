"""Log files that Apache Kafka 4.3.1 wrote are read, verified, and rebuilt byte for byte.

`kafka/` holds logs of its brokers: one batch per codec (librdkafka's), transactions and their markers, LogAppendTime,
offsets, transaction state, and a metadata snapshot.
"""

from pathlib import Path

import pytest

from kcli_protocol.records import batch, body, build, control
from kcli_protocol.records.control import EndTxn, SnapshotFooter, SnapshotHeader

FILES = sorted((Path(__file__).parent / "kafka").glob("*.log"))


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_every_batch_of_kafka_is_valid_and_can_be_rebuilt(path: Path) -> None:
    data = path.read_bytes()
    end = 0
    for at, head in batch.headers(data):
        assert at == end
        assert batch.verify(data, at) == head
        records = list(body.of_batch(data, at))
        assert [record.offset for record in records] == list(range(head.base_offset, head.next_offset))
        again = build.rebuild(head, records)
        if head.codec or head.timestamp_type:  # compressors differ, and LogAppendTime hides the timestamp deltas
            assert list(body.of_batch(again)) == records
        else:
            assert again == data[at : at + head.size]
        end = at + head.size
    assert end == len(data)


def test_log_file_written_by_kafka_is_readable_with_every_compression_codec() -> None:
    data = (Path(__file__).parent / "kafka" / "codecs.log").read_bytes()
    assert [head.codec for _, head in batch.headers(data)] == [1, 2, 3, 4, 0]
    values = [record.value for at, _ in batch.headers(data) for record in body.of_batch(data, at)]
    assert [bytes(value or b"").split(b".")[0] for value in values[::3]] == [
        b"shop-gzip-0", b"shop-snappy-0", b"shop-lz4-0", b"shop-zstd-0", b"idem0",
    ]  # fmt: skip


def test_records_with_append_time_have_the_timestamp_of_the_batch() -> None:
    data = (Path(__file__).parent / "kafka" / "append.log").read_bytes()
    head = batch.header(data)
    assert {record.timestamp for record in body.of_batch(data)} == {head.max_timestamp}
    assert head.base_timestamp < head.max_timestamp


def test_control_records_of_kafka_survive_a_round_trip() -> None:
    types = []
    for path in FILES:
        data = path.read_bytes()
        for at, head in batch.headers(data):
            for record in body.of_batch(data, at) if head.is_control else ():
                decoded = control.decode(record.key, record.value)
                assert decoded is not None
                assert control.encode(decoded) == (record.key, record.value)
                types.append(type(decoded))
    assert {EndTxn, SnapshotHeader, SnapshotFooter} <= set(types)
