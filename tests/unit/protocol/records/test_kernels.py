"""The kernels, each compiled and interpreted."""

import os
import re
import shutil
import subprocess
import sys
from array import array
from itertools import accumulate
from pathlib import Path
from random import Random

import pytest
from kafka.partitioner.default import murmur2
from kafka.record.default_records import DefaultRecordBatch

from kcli.records.plan.console import RecordParser
from kcli_protocol import kernels
from kcli_protocol.errors import Rejected
from kcli_protocol.records import batch_kernel, body, build, line_kernel, record_kernel
from kcli_protocol.records.batch import HEADER_SIZE, Record, crc32c, header
from kcli_protocol.records.record_validation import check_records
from tests.support import kernel_cases
from tests.support.kernel_cases import ANY_TIME, NOW_MS, Kernels, fields, outcomes, random_input, random_log, varint
from tests.support.thorough import seeds

INTERPRETED = kernel_cases.interpreted()
COMPILED = Kernels(batch_kernel, line_kernel, record_kernel)
needs_compiler = pytest.mark.skipif(
    not kernels.are_compiled() and os.environ.get("KCLI_KERNELS") != "compiled", reason="The kernels are not compiled"
)


@pytest.fixture(params=["interpreted", pytest.param("compiled", marks=needs_compiler)])
def loaded(request: pytest.FixtureRequest) -> Kernels:
    result = COMPILED if request.param == "compiled" else INTERPRETED
    assert [module.__file__.endswith(".py") for module in result] == [request.param == "interpreted"] * 3
    return result


def batch_of(*records: bytes, base_offset: int = 0, base_ms: int = NOW_MS) -> bytes:
    """Return a batch of records that are given without their lengths."""
    head = header(build.build([Record(0, base_ms, None, None)] * len(records), base_offset=base_offset))
    return build.assemble(head, b"".join(varint(len(record)) + record for record in records))


def raw_record(time_delta: int = 0, offset_delta: int = 0, content: bytes = b"\1\1\0") -> bytes:
    return b"\0" + varint(time_delta) + varint(offset_delta) + content


@needs_compiler
@pytest.mark.parametrize("seed", seeds(10, thorough=300))
def test_compiled_and_interpreted_kernels_have_the_same_results_and_errors(seed: int) -> None:
    rng = Random(seed)
    for _ in range(80):
        data = random_input(rng)
        assert outcomes(COMPILED, data) == outcomes(INTERPRETED, data), data.hex()


@pytest.mark.parametrize("seed", seeds(5, thorough=100))
def test_records_are_read_and_written_as_kafka_python_reads_them(loaded: Kernels, seed: int) -> None:
    rng = Random(seed)
    for _ in range(40):
        log = random_log(rng)
        expected = [(*fields(record)[:4], tuple(record.headers)) for data in log for record in DefaultRecordBatch(data)]
        assert list(map(fields, loaded.record.RecordReader(b"".join(log)))) == expected

        writer = loaded.record.RecordWriter(0)
        assert not writer.add_all(loaded.record.RecordReader(b"".join(log)), 1 << 20)
        head = header(log[0])._replace(attributes=0, base_offset=0, base_timestamp=writer.base_ms, count=writer.count)
        copies = DefaultRecordBatch(build.assemble(head, writer.records()))
        assert [(*fields(record)[1:4], tuple(record.headers)) for record in copies] == [row[1:] for row in expected]
        assert writer.max_ms == max(row[1] for row in expected)


def test_keys_are_hashed_as_kafka_python_hashes_them(loaded: Kernels) -> None:
    keys = [Random(size).randbytes(size) for size in range(40)] + [b"\xff" * size for size in range(9)]
    assert loaded.line.murmur2_partitions(keys, 1000) == [(murmur2(key) & 0x7FFFFFFF) % 1000 for key in keys]


def test_a_run_of_batches_ends_before_any_corrupt_byte(loaded: Kernels) -> None:
    values = [b"a", b"bb", bytes(5000), b"c", b"d"]
    log = [build.build([Record(0, 5, None, value)], base_offset=offset) for offset, value in enumerate(values)]
    starts = list(accumulate(map(len, log), initial=0))
    data = bytearray(b"".join(log))
    assert loaded.batch.end_of_similar(memoryview(data), 0, len(data), crc32c) == len(data)
    assert loaded.batch.end_of_similar(memoryview(data), 0, starts[3], crc32c) == starts[4]
    assert loaded.batch.end_of_similar(memoryview(data), 0, starts[3] - 1, crc32c) == starts[3]
    for index in range(1, len(log)):
        for at in (16, 17, 20, 21, 24, 25, 60, len(log[index]) - 1):
            corrupt = bytearray(data)
            corrupt[starts[index] + at] ^= 0x10
            assert loaded.batch.end_of_similar(memoryview(corrupt), 0, len(data), crc32c) == starts[index]


def test_intact_batches_pass_one_crc_together(loaded: Kernels) -> None:
    """Otherwise each would be checked again alone, which only takes longer."""
    data = b"".join(kernel_cases.random_batch(Random(seed), seed, oddity=0) for seed in range(9))
    assert loaded.batch.are_intact(bytearray(data + b"rest"), len(data), crc32c)


def test_a_summary_leaves_out_missing_and_overridden_timestamps(loaded: Kernels) -> None:
    batches = [
        build.build([Record(0, -1, None, b"")]),
        build.build([Record(0, 30, None, b""), Record(0, 40, None, b"")]),
        build.build([Record(0, 1, None, b""), Record(0, 35, None, b"")], timestamp_type=1),
    ]
    summary = loaded.batch.BatchSummary()
    summary.add(b"".join(batches))
    assert (summary.batches, summary.records, summary.max_count, summary.first_ms, summary.last_ms) == (3, 5, 2, 30, 40)


def test_all_fields_are_printed(loaded: Kernels) -> None:
    record = loaded.record
    data = build.build([Record(0, 1000, b"key", None), Record(0, 0, None, b"value")], base_offset=9)
    pieces = [record.OFFSET, b" ", record.TIMESTAMP, b" ", record.KEY_SIZE, record.KEY, record.VALUE_SIZE, record.VALUE]
    assert record.RecordReader(data).format([*pieces, b"\n"], b"~", None, 9, 11) == b"9 1000 3key-1~\n10 0 -1~5value\n"
    assert [record.RecordReader(data).format(pieces, b"", None, *offsets) for offsets in ((10, 11), (9, 10))] == [
        None
    ] * 2
    assert record.RecordReader(build.build([Record(0, -1, None, None)])).format(pieces, b"", None, 0, 1) is None


def test_a_reader_counts_what_it_has_read(loaded: Kernels) -> None:
    def counts(*records: Record) -> list[int]:
        reader = loaded.record.RecordReader(build.build(records)).check_all()
        names = "key_count value_count data_size has_zero_key has_zero_value has_headers"
        return kernel_cases.attributes_of(reader, names)

    assert counts(Record(0, 0, b"\0k", None), Record(0, 0, b"", b"")) == [2, 1, 2, True, False, False]
    assert counts(Record(0, 0, None, b"\0", (("h", b"\0"),))) == [0, 1, 1, False, True, True]


def test_positions_select_the_records_that_contain_them(loaded: Kernels) -> None:
    batches = [build.build([Record(0, 0, None, b"abc")] * 2, base_offset=offset) for offset in (0, 2)]
    size = (len(batches[0]) - HEADER_SIZE) // 2

    def offsets(*positions: int) -> list[int]:
        return [record.offset for record in loaded.record.RecordReader(b"".join(batches)).records_at(positions)]

    assert [offsets(position) for position in range(4 * size)] == [[at // size] for at in range(4 * size)]
    assert offsets(0, 1, 3 * size, 9 * size) == [0, 3]


@pytest.mark.parametrize(
    ("records", "expected"),
    [
        ([raw_record(0, 0), raw_record(0, 1)], range(7, 9)),
        ([raw_record(0, 0), raw_record(0, 1), raw_record(0, 3), raw_record(0, 4)], [7, 8, 10, 11]),
        ([raw_record(0, 1), raw_record(0, 1)], None),
        ([raw_record(1 << 62)], None),
        ([raw_record(content=b"\3\1\0")], None),
        ([raw_record(content=varint(-1, padding=1) + b"\1\0")], None),
    ],
    ids=["consecutive", "gap", "repeated", "huge timestamp", "another null", "padded length"],
)
def test_only_records_that_would_be_encoded_alike_are_regular(loaded: Kernels, records: list[bytes], expected) -> None:
    """A resumed copy needs the same batches, whether it copies the bytes of records or encodes them again."""
    assert loaded.record.RecordReader(batch_of(*records, base_offset=7)).regular_offsets() == expected


def test_numbers_beyond_64_bits_do_not_wrap(loaded: Kernels) -> None:
    data = batch_of(raw_record(time_delta=2, offset_delta=2), base_offset=(1 << 63) - 1, base_ms=(1 << 63) - 1)
    (record,) = loaded.record.RecordReader(data)
    assert (record.offset, record.timestamp) == ((1 << 63) + 1, (1 << 63) + 1)
    assert loaded.record.scan_records(batch_of(raw_record(2), base_ms=(1 << 63) - 1), False, *ANY_TIME) is None
    with pytest.raises(Rejected, match="a varint exceeds 64 bits"):
        list(loaded.record.RecordReader(batch_of(raw_record(time_delta=1 << 63))))
    with pytest.raises(OverflowError):
        loaded.record.RecordWriter(0).add_content(b"", 1 << 63)


def test_a_produced_batch_is_checked_against_the_limits_of_its_topic(loaded: Kernels) -> None:
    def scan(*times: int, needs_keys: bool = False) -> int | None:
        data = build.build([Record(0, time_ms, None, b"") for time_ms in times])
        return loaded.record.scan_records(data, needs_keys, 10, 20)

    assert [scan(15, 10, 20), scan(-1, 12), scan(12, -1), scan(-1)] == [20, 12, 12, -1]
    assert [scan(15, 9), scan(15, 21), scan(-1, -2), scan(15, needs_keys=True)] == [None] * 4
    assert loaded.record.scan_records(batch_of(raw_record(0, 1)), False, *ANY_TIME) is None


def test_a_produced_length_has_at_most_five_bytes_as_in_java(loaded: Kernels) -> None:
    five, six = (batch_of(raw_record(content=varint(-1, padding) + b"\1\0")) for padding in (4, 5))
    assert loaded.record.scan_records(five, False, *ANY_TIME) is not None
    assert loaded.record.scan_records(six, False, *ANY_TIME) is None
    with pytest.raises(Rejected, match="a varint of more than five bytes"):
        check_records(six, header(six))
    assert [record.key for record in loaded.record.RecordReader(six)] == [None]  # one that is stored stays readable


def test_a_produced_timestamp_may_have_more_than_five_bytes(loaded: Kernels) -> None:
    assert loaded.record.scan_records(batch_of(raw_record(1 << 50), base_ms=0), False, *ANY_TIME) == 1 << 50


def test_a_batch_is_filled_up_to_exactly_its_size(loaded: Kernels) -> None:
    values = [bytes(size) for size in range(0, 300, 7)]
    encoded = [body.record(index, 3, b"k", value, ()) for index, value in enumerate(values)]
    for spare, count in ((0, 30), (-1, 29)):
        writer = loaded.record.RecordWriter(5)
        writer.max_size = HEADER_SIZE + sum(map(len, encoded[:30])) + spare
        filler = loaded.record.BatchFiller([b"k"] * 43, values, [], [8], "mark")
        assert (filler.fill_by_partition([writer], [0] * 43), filler.index) == (False, count)
        assert (writer.records(), writer.max_ms) == (b"".join(encoded[:count]), 8)
        assert writer.marks == [("mark", list(range(count)))]


@pytest.mark.parametrize("separator", [b"|", b"::"])
def test_lines_are_split_at_their_first_separator(loaded: Kernels, separator: bytes) -> None:
    lines = [b"a" + separator + b"b" + separator, separator]
    assert list(map(list, loaded.line.split_pairs(lines, separator))) == [[b"a", b""], [b"b" + separator, b""]]
    assert loaded.line.split_pairs([*lines, b"a:", b":"], separator) is None


def test_the_first_line_includes_its_beginning(loaded: Kernels) -> None:
    lines, rest = loaded.line.split_lines(b"st;;second;;thi", b";;", b"fir")
    assert (list(lines), rest) == ([b"first", b"second"], b"thi")
    lines, rest = loaded.line.split_lines(b"st", b";;", b"fir")
    assert (list(lines), rest) == ([], b"first")


@pytest.mark.parametrize("size", [1, 2, 16])
def test_a_run_of_digits_is_found_at_any_position(loaded: Kernels, size: int) -> None:
    rng = Random(size)
    for _ in range(2000):
        data = bytes(rng.choices(b"0123456789." * 3 + b"-/:\xb0", k=rng.randrange(3 * size)))
        assert loaded.line.has_digit_run(data, size) == bool(re.search(rb"[0-9.]{%d}" % size, data)), data


@pytest.mark.parametrize("seed", seeds(25, thorough=1000))
def test_lines_become_the_records_that_the_general_path_makes_of_them(loaded: Kernels, seed: int) -> None:
    rng = Random(seed)
    delimiter = rng.choice([b"\n", b"\n\n", b"\0;"])
    separator = rng.choice([b"|", b"::", "→".encode()])
    marker = rng.choice([b"", b"a", b"never"])
    parser = RecordParser({"parse.key": "true", "key.separator": separator.decode(), "null.marker": marker.decode()})

    def text() -> bytes:
        return bytes(rng.choices(b"aaaaaaaa:|;\xe2\xff", k=rng.choice([0, 1, 2, 3, 31, 32, 33, 64, 200, 9000])))

    lines = [text() + separator + text() for _ in range(rng.choice([1, 64, 65, 130]))]
    spans, rest = loaded.line.find_lines(delimiter.join([*lines, b"rest"]), delimiter)
    raw_keys, raw_values = loaded.line.split_pairs(spans, separator)
    partitions = loaded.line.murmur2_partitions(raw_keys, 3)
    columns = [loaded.line.with_nulls(column, marker) for column in (raw_keys, raw_values)]
    writers = [loaded.record.RecordWriter(NOW_MS) for _ in range(3)]
    for writer in writers:
        writer.max_size = 1 << 30
    assert loaded.record.BatchFiller(*columns, [], [NOW_MS + 70], "mark").fill_by_partition(writers, partitions)

    expected = [loaded.record.RecordWriter(NOW_MS) for _ in range(3)]
    for index, line in enumerate(lines):
        record = parser.parse(line, index + 1)
        writer = expected[(murmur2(line.partition(separator)[0]) & 0x7FFFFFFF) % 3]
        writer.add_content(loaded.record.record_content(record.key, record.value, b"\0"), NOW_MS + 70, "mark", index)
    assert (list(spans), rest) == (lines, b"rest")
    for writer, general in zip(writers, expected, strict=True):
        assert (writer.records(), writer.count, writer.marks) == (general.records(), general.count, general.marks)


@needs_compiler
@pytest.mark.parametrize(("start", "size"), [(-1, 1), (3, 2), (5, 0), (1, (1 << 63) - 1), ((1 << 63) - 1, 1)])
def test_a_span_outside_its_data_is_an_error_and_no_crash(start: int, size: int) -> None:
    spans = line_kernel.Spans(b"a|bc", memoryview(array("q", [start])), memoryview(array("q", [size])))
    filler = record_kernel.BatchFiller((), spans, [], [0], None)
    for call in (
        lambda: list(spans),
        lambda: line_kernel.split_pairs(spans, b"|"),
        lambda: filler.fill(record_kernel.RecordWriter(0)),
    ):
        with pytest.raises(IndexError):
            call()


def test_none_is_an_error_and_no_crash(loaded: Kernels) -> None:
    record = loaded.record
    calls = [
        lambda: record.record_bytes([None]),
        lambda: list(record.RecordReader(None)),
        lambda: record.RecordWriter(0).add_all(None, 1),
        lambda: loaded.line.murmur2_partitions([None], 1),
        lambda: loaded.line.split_pairs([None], b"|"),
        lambda: loaded.line.find_lines(None, b"|"),
        lambda: record.BatchFiller((), [b""], [], [0], None).fill(None),
        lambda: record.put_record(None, 0, 0, 0, b""),
        lambda: loaded.batch.skip_batches(None),
        lambda: loaded.batch.with_bodies(bytes(HEADER_SIZE), [None]),
    ]
    for call in calls:
        with pytest.raises((AttributeError, TypeError)):
            call()


@needs_compiler
@pytest.mark.parametrize("name", ["record_kernel.py", "batch_kernel.pxd"])
def test_an_edit_is_never_hidden_by_an_earlier_build(tmp_path: Path, name: str) -> None:
    def imported_file() -> str:
        code = "from kcli_protocol.records import record_kernel; print(record_kernel.__file__)"
        return subprocess.check_output([sys.executable, "-S", "-c", code], cwd=tmp_path, text=True).strip()

    sources = Path(kernels.SOURCES).parent
    shutil.copytree(sources, tmp_path / sources.name, ignore=shutil.ignore_patterns("messages", "*.c", "__pycache__"))
    assert "/compiled/" in imported_file()
    with open(tmp_path / sources.name / "records" / name, "a") as source:
        source.write("# an edit\n")
    assert imported_file().endswith("record_kernel.py")


def test_batches_are_split_and_get_other_bodies(loaded: Kernels) -> None:
    first, second = batch_of(raw_record()), batch_of(raw_record(content=b"\1" + varint(300) + bytes(301)))
    assert loaded.batch.split_batches(first + second, True) == [first, second]
    assert loaded.batch.skip_batches(first + second + second[:-1]) == (len(first), len(first + second))
    bodies = loaded.batch.split_batches(first + second, False)
    swapped = loaded.batch.with_bodies(first + second, reversed(bodies))
    assert [record.value for record in loaded.record.RecordReader(swapped)] == [bytes(300), None]


def test_long_numbers_are_regular_and_only_huge_timestamps_are_not_printed(loaded: Kernels) -> None:
    record = loaded.record
    assert record.RecordReader(batch_of(raw_record(time_delta=1 << 30))).regular_offsets() == range(1)
    assert record.RecordReader(batch_of(raw_record(1 << 62))).format([record.TIMESTAMP], b"", None, 0, 1) is None


def test_the_bytes_of_keys_and_values_are_counted(loaded: Kernels) -> None:
    data = build.build([Record(0, 0, b"key", None), Record(0, 0, None, b"value")])
    assert loaded.record.record_bytes(loaded.record.RecordReader(data)) == 8


def test_a_summary_keeps_the_timestamp_0(loaded: Kernels) -> None:
    summary = loaded.batch.BatchSummary()
    summary.add(batch_of(raw_record(), base_ms=0) + batch_of(raw_record(), base_ms=9))
    assert (summary.first_ms, summary.last_ms) == (0, 9)
