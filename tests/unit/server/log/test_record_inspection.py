"""Every produced record is checked: at any throughput, and in batches of any size."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import build
from kcli_protocol.records.batch import GZIP, LZ4, NONE, SNAPPY, ZSTD, Record
from kcli_server.log.batch_validator import MAX_BYTES, MAX_RECORDS
from tests.support.damage import damaged
from tests.support.logs import NOW, new_disk, open_log


def valid_batch(count, value=b"v"):
    return build.build([Record(0, NOW, None, value)] * count)


def without_last_byte(data, codec):
    return bytearray(build.recompress(damaged(data, cut=1), codec, None))


@pytest.mark.parametrize("codec", [NONE, GZIP, SNAPPY, LZ4, ZSTD])
def test_a_malformed_last_record_is_rejected_after_many_valid_ones(codec):
    log = open_log(new_disk())
    load = valid_batch(MAX_RECORDS)
    for _ in range(5):
        log.append(bytearray(load), 0, NOW)
    malformed = without_last_byte(valid_batch(3), codec)
    with pytest.raises(Rejected) as rejection:
        log.stage(malformed, 0, NOW)
    assert rejection.value.code is ErrorCode.INVALID_RECORD


@pytest.mark.parametrize(
    ("count", "value_size", "codec"), [(MAX_RECORDS + 1, 1, NONE), (MAX_RECORDS + 1, 1, ZSTD), (2, MAX_BYTES, ZSTD)]
)
def test_a_worker_process_finds_the_malformed_record_of_a_large_batch(count, value_size, codec):
    log = open_log(new_disk())
    malformed = without_last_byte(valid_batch(count, bytes(value_size)), codec)
    examination = log.stage(malformed, 0, NOW)
    with pytest.raises(Rejected, match=f"batchIndex={count - 1}"):
        list(examination.steps(new_disk()))
