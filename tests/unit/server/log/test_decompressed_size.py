"""max.decompressed.message.bytes limits each record of a compressed batch, on every path."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import build
from kcli_protocol.records.batch import GZIP, NONE, Record
from kcli_server.log.batch_validator import MAX_BYTES, MAX_RECORDS
from kcli_server.log.partition_log import PartitionLog
from tests.support.server_parts.logs import NOW, new_disk, open_log

LIMIT = 1000
OVERHEAD = 7  # of a first record with a value of about this size, and without a key


def limited_log() -> PartitionLog:
    log = open_log(new_disk(), max_decompressed_message_bytes=LIMIT)
    log.append(batch_of(1), 0, NOW)
    return log


def batch_of(*value_sizes: int, codec: int = GZIP) -> bytearray:
    return bytearray(build.build([Record(0, NOW, None, bytes(size)) for size in value_sizes], codec=codec))


def test_max_decompressed_message_bytes_applies_to_each_record_and_not_to_the_batch() -> None:
    assert limited_log().stage(batch_of(LIMIT - OVERHEAD, 900, 900), 0, NOW).base_offset == 1
    with pytest.raises(Rejected) as rejected:
        limited_log().stage(batch_of(900, LIMIT - OVERHEAD + 1), 0, NOW)
    assert (rejected.value.code, rejected.value.message) == (
        ErrorCode.INVALID_RECORD,
        "Invalid record size: 1001 exceeds the configured maximum record size of 1000.",
    )


def test_max_decompressed_message_bytes_does_not_apply_to_uncompressed_batches() -> None:
    assert limited_log().stage(batch_of(2 * LIMIT, codec=NONE), 0, NOW).base_offset == 1


@pytest.mark.parametrize("value_sizes", [(MAX_BYTES + 1,), (*[1] * MAX_RECORDS, LIMIT)], ids=["large", "many"])
def test_large_batches_are_checked_against_the_limit_in_a_worker_process(value_sizes: tuple[int, ...]) -> None:
    examination = limited_log().stage(batch_of(*value_sizes), 0, NOW)
    with pytest.raises(Rejected, match="exceeds the configured maximum record size of 1000"):
        list(examination.steps(new_disk()))
