"""Each rule for produced batches has an example that violates only this rule."""

import struct
from collections.abc import Callable
from typing import Any

import pytest

from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch, build
from kcli_protocol.records.batch import CONTROL, ZSTD, Record
from kcli_protocol.records.batch_validation import Rule
from kcli_server.log.partition_log import PartitionLog
from tests.support.sample_data.corruption import with_linked_lz4_blocks
from tests.support.server_parts.logs import NOW, new_disk, open_log

LARGEST, BOUND_MS = 1000, 50
CONFIGS: dict[str, Any] = {
    "max_message_bytes": LARGEST,
    "message_timestamp_before_max_ms": BOUND_MS,
    "message_timestamp_after_max_ms": BOUND_MS,
}
BASE_OFFSET, LENGTH, MAGIC, CRC, ATTRIBUTES, EPOCH, SEQUENCE, COUNT = (
    0,
    8,
    16,
    17,
    21,
    51,
    53,
    57,
)  # where the fields are


def good(sequence: int = 1, value: bytes = b"v", time: int = NOW, codec: int = 0) -> bytearray:
    """Build the next valid batch of a producer that the log knows."""
    producer = {"producer_id": 7, "producer_epoch": 0, "base_sequence": sequence}
    return bytearray(build.build([Record(0, time, None, value)], codec=codec, **producer))


def patched(at: int, form: str, value: int, suffix: bytes = b"") -> bytearray:
    """Build a batch with one field overwritten, or with extra bytes, and a matching CRC."""
    data = good() + suffix
    struct.pack_into(form, data, at, value)
    struct.pack_into(">I", data, CRC, batch.crc32c(data[batch.CRC_FROM :]))
    return data


def flipped() -> bytearray:
    data = good()
    data[-1] ^= 1
    return data


EXAMPLES: dict[Rule, Callable[[], bytes | bytearray]] = {
    Rule.THERE: lambda: b"",
    Rule.WHOLE_HEADER: lambda: good()[: batch.HEADER_SIZE - 1],
    Rule.MAGIC_2: lambda: patched(MAGIC, ">b", 1),
    Rule.WHOLE: lambda: patched(LENGTH, ">i", LARGEST),
    Rule.ALONE: lambda: patched(MAGIC, ">b", batch.MAGIC, suffix=good(2)),
    Rule.BASE_OFFSET_0: lambda: patched(BASE_OFFSET, ">q", 1),
    Rule.NOT_TOO_LARGE: lambda: good(value=bytes(LARGEST)),
    Rule.RIGHT_CRC: flipped,
    Rule.AN_OFFSET_FOR_EACH_RECORD: lambda: patched(COUNT, ">i", 2),
    Rule.KNOWN_COMPRESSION: lambda: patched(ATTRIBUTES, ">h", ZSTD + 1),
    Rule.ZSTD_SINCE_VERSION_7: lambda: good(codec=ZSTD),
    Rule.INDEPENDENT_LZ4_BLOCKS: lambda: with_linked_lz4_blocks(good()),
    Rule.NO_CONTROL_RECORDS: lambda: patched(ATTRIBUTES, ">h", CONTROL),
    Rule.TRANSACTIONS_HAVE_A_PRODUCER: lambda: build.build([Record(0, NOW, None, b"v")], transactional=True),
    Rule.PRODUCERS_HAVE_AN_EPOCH: lambda: patched(EPOCH, ">h", -1),
    Rule.PRODUCERS_COUNT: lambda: patched(SEQUENCE, ">i", -1),
}


def leader() -> PartitionLog:
    """Return a log that holds one batch of the test producer."""
    log = open_log(new_disk(), **CONFIGS)
    log.append(good(0), 0, NOW)
    return log


def test_every_batch_validation_rule_has_an_example_batch_that_violates_it() -> None:
    assert set(EXAMPLES) == set(Rule)


@pytest.mark.parametrize("rule", Rule)
def test_a_batch_that_breaks_a_rule_is_rejected_with_its_message(rule: Rule) -> None:
    with pytest.raises(Rejected) as rejected:
        leader().stage(bytearray(EXAMPLES[rule]()), 0, NOW, zstd=rule is not Rule.ZSTD_SINCE_VERSION_7)
    code, text = rule.value
    assert rejected.value.code is code
    assert rejected.value.message.startswith(text.partition("{")[0])


@pytest.mark.parametrize("data", [good(), good(time=NOW - BOUND_MS), good(codec=ZSTD)])
def test_a_batch_that_breaks_no_rule_is_accepted(data: bytearray) -> None:
    """Makes sure that an example violates only its own rule, not for example the producer's sequence."""
    assert leader().stage(data, 0, NOW).base_offset == 1


@pytest.mark.parametrize("rule", Rule)
def test_the_fast_path_takes_no_batch_that_breaks_a_rule(rule: Rule) -> None:
    log = leader()
    assert log.stage_plain(memoryview(bytearray(EXAMPLES[rule]())), 0, NOW) == 0
    assert log.stage_plain(memoryview(good()), 0, NOW) == 1
