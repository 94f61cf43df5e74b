"""The first start repairs the compressed empty batches that kcli 0.5 and earlier wrote when they compacted a log."""

import pytest

from kcli_protocol.records import batch, build, compression
from kcli_protocol.records.batch import Record
from kcli_server.log import empty_batch_repair
from kcli_server.log.log_manager import LogManager
from kcli_server.model.log_configs import LogConfig
from tests.support.server_parts.log_dirs import ONE, TOPIC, Node
from tests.support.server_parts.logs import NOW

COMPACTED = LogConfig(cleanup_policy=frozenset({"compact"}), index_interval_bytes=0)
SEGMENT = f"{ONE}/orders-0/00000000000000000000.log"


def full_batch(offset: int, codec: int = batch.NONE) -> bytes:
    return build.build([Record(0, NOW, b"key", b"value")], base_offset=offset, leader_epoch=0, codec=codec)


def compressed_empty_batch(offset: int, codec: int) -> bytes:
    return build.assemble(batch.header(full_batch(offset, codec))._replace(count=0), compression.compress(codec, b""))


def start(node: Node, config: LogConfig = COMPACTED) -> LogManager:
    manager = node.made()
    manager.claim(1)
    manager.load(lambda topic: config)
    return manager


def stopped_node(batches: list[bytes], *, is_from_old_version: bool = True) -> Node:
    node = Node(ONE)
    manager = start(node)
    log = manager.create_log("orders", 0, TOPIC, COMPACTED)
    log.append_as_follower(b"".join(batches), NOW)
    log.roll(NOW)
    manager.dir_of(log).note_cleaned(log, log.leo)
    manager.close()
    if is_from_old_version:
        node.disk.remove(f"{ONE}/{empty_batch_repair.MARKER}")
    return node


@pytest.mark.parametrize("config", [COMPACTED, LogConfig()], ids=["still compacted", "no longer compacted"])
@pytest.mark.parametrize("codec", [batch.GZIP, batch.SNAPPY, batch.LZ4, batch.ZSTD])
def test_empty_batches_become_bare_headers_and_all_offsets_stay_readable(codec: int, config: LogConfig) -> None:
    batches = [compressed_empty_batch(0, codec), full_batch(1, codec), compressed_empty_batch(2, codec), full_batch(3)]
    log = start(stopped_node(batches), config).get("orders", 0)
    assert [bytes(log.read(offset, 1, log.leo).data) for offset in range(4)] == [
        build.without_records(batch.header(batches[0])),
        batches[1],
        build.without_records(batch.header(batches[2])),
        batches[3],
    ]


def test_a_corrupt_empty_batch_gets_no_valid_checksum() -> None:
    node = stopped_node([compressed_empty_batch(0, batch.GZIP), full_batch(1)])
    node.disk.open(SEGMENT).pwritev([b"!"], batch.HEADER_SIZE)
    corrupt_segment = node.disk.read(SEGMENT)
    start(node)
    assert node.disk.read(SEGMENT) == corrupt_segment


def test_startup_repair_of_empty_batches_skips_log_dirs_marked_as_already_repaired() -> None:
    batches = [compressed_empty_batch(0, batch.GZIP), full_batch(1)]
    node = stopped_node(batches, is_from_old_version=False)
    start(node)
    assert node.disk.read(SEGMENT) == b"".join(batches)


def test_the_offset_index_has_the_positions_of_the_repaired_segment() -> None:
    node = stopped_node([compressed_empty_batch(0, batch.GZIP), full_batch(1)])
    assert list(start(node).get("orders", 0).segments[0].offsets.positions) == [batch.HEADER_SIZE]
