"""Every produced record is checked: at any throughput, and in batches of any size."""

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.records import batch, build
from kcli_protocol.records.batch import GZIP, LZ4, NONE, SNAPPY, ZSTD, Record
from kcli_server.log.batch_examination import ExamineBatch
from kcli_server.log.batch_validator import MAX_BYTES, MAX_RECORDS, BatchValidator
from kcli_server.model.log_configs import LogConfig
from tests.support.sample_data.corruption import corrupt
from tests.support.server_parts.logs import NOW, new_disk, open_log


def valid_batch(count, value=b"v"):
    return build.build([Record(0, NOW, None, value)] * count)


def without_last_byte(data, codec):
    return bytearray(build.recompress(corrupt(data, cut=1), codec, None))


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


def as_stored(data, **configs):
    """Validate a batch, running the worker-process step if needed, and return the stored header."""
    validator = BatchValidator(LogConfig(**configs))
    result = validator.validate_client_batch(data, NOW, zstd=True, examined=None)
    if isinstance(result, ExamineBatch):
        (examined,) = result.steps(new_disk())
        result = validator.validate_client_batch(data, NOW + 1000, zstd=True, examined=examined)
    stored, head = result
    assert batch.verify(stored) == head
    return head


def with_second_timestamp(timestamp, count, codec):
    timestamps = [NOW, timestamp, *[NOW] * (count - 2)]
    return build.build([Record(0, time, None, b"v") for time in timestamps], codec=codec)


@pytest.mark.parametrize("count", [3, MAX_RECORDS + 1])
@pytest.mark.parametrize(("codec", "compression_type"), [(NONE, "producer"), (ZSTD, "producer"), (NONE, "lz4")])
@pytest.mark.parametrize("in_header", [-1, NOW, 2 * NOW])
def test_batch_header_gets_the_largest_timestamp_of_its_records(count, codec, compression_type, in_header):
    data = corrupt(with_second_timestamp(NOW + 7, count, codec), max_timestamp=in_header)
    assert as_stored(data, compression_type=compression_type).max_timestamp == NOW + 7


@pytest.mark.parametrize("count", [3, MAX_RECORDS + 1])
@pytest.mark.parametrize("codec", [NONE, ZSTD])
def test_one_too_old_record_in_the_middle_of_a_batch_gets_invalid_timestamp(count, codec):
    with pytest.raises(Rejected) as rejection:
        as_stored(with_second_timestamp(NOW - 51, count, codec), message_timestamp_before_max_ms=50)
    assert rejection.value.code is ErrorCode.INVALID_TIMESTAMP
    assert [index for index, _ in rejection.value.record_errors] == [1]
