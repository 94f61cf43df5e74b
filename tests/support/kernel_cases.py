"""Inputs for the kernels, and all that the kernels make of an input. The tests and the fuzzer share them."""

import struct
from collections.abc import Callable
from importlib.util import module_from_spec, spec_from_file_location
from random import Random
from types import ModuleType
from typing import Any, NamedTuple

from kcli_protocol import kernels
from kcli_protocol.errors import Rejected
from kcli_protocol.records import build
from kcli_protocol.records.batch import APPEND_TIME, HEADER_SIZE, Header, crc32c

NOW_MS = 1_800_000_000_000
EDGES = [sign * (1 << bits) + step for bits in (6, 13, 31, 62) for sign in (1, -1) for step in (-1, 0, 1)]
EDGES += [-2, -1, 0, 1, (1 << 63) - 1, -(1 << 63)]
ANY_TIME = -(1 << 63), (1 << 63) - 1


class Kernels(NamedTuple):
    batch: Any
    line: Any
    record: Any


def load(path_of: Callable[[str], str]) -> Kernels:
    """Load the kernels from the files that `path_of` returns for their names, beside those that kcli has imported."""

    def module(name: str) -> ModuleType:
        spec = spec_from_file_location(f"kcli_protocol.records.{name}", path_of(name))
        assert spec
        assert spec.loader
        loaded = module_from_spec(spec)
        spec.loader.exec_module(loaded)
        return loaded

    return Kernels(*map(module, kernels.NAMES))


def interpreted() -> Kernels:
    return load(lambda name: f"{kernels.SOURCES}/{name}.py")


def varint(value: int, padding: int = 0) -> bytes:
    """Encode a number of any size, with `padding` needless bytes."""
    bits = value * 2 if value >= 0 else -value * 2 - 1
    groups = [bits >> shift & 0x7F for shift in range(0, max(bits.bit_length(), 1), 7)] + [0] * padding
    return bytes([group | 0x80 for group in groups[:-1]] + groups[-1:])


def random_batch(rng: Random, base_offset: int, oddity: float) -> bytes:
    """Return a batch with a right CRC. Each of its numbers is odd, and so often invalid, with the chance `oddity`."""

    def odd(value: int, bits: int = 64) -> int:
        if rng.random() >= oddity:
            return value
        return rng.choice([edge for edge in EDGES if -(1 << bits - 1) <= edge < 1 << bits - 1])

    def number(value: int) -> bytes:
        if rng.random() < oddity:
            return varint(rng.choice([value, value, 1 << 63, 1 << 70]), padding=rng.choice([0, 1, 9]))
        return varint(odd(value))

    def field() -> bytes:
        content = rng.choice([None, b"", b"\0zero", b"text", rng.randbytes(rng.choice([1, 63, 64, 300]))])
        return number(-1) if content is None else number(len(content)) + content

    def headers() -> bytes:
        names = rng.sample([b"", b"trace", "größe".encode()], rng.choice([0, 0, 0, 1, 3]))
        return number(len(names)) + b"".join(number(len(name)) + name + field() for name in names)

    count = rng.choice([1, 1, 2, 5])
    records = b""
    for index in range(count):
        record = b"\0" + number(rng.choice([0, 0, -3, 70, 9000])) + number(index) + field() + field() + headers()
        records += number(len(record)) + record
    attributes = APPEND_TIME if rng.random() < 0.1 else 0
    times = odd(NOW_MS), odd(NOW_MS + 9000)
    head = Header(odd(base_offset), 0, 0, 2, 0, attributes, odd(count - 1, 32), *times, -1, -1, -1, odd(count, 32))
    return build.assemble(head, records)


def random_log(rng: Random, oddity: float = 0) -> list[bytes]:
    return [random_batch(rng, 1000 + 5 * index, oddity) for index in range(rng.choice([1, 2, 4]))]


def random_input(rng: Random) -> bytes:
    """Return batches that are valid, have numbers at the limits of their types, or are corrupt."""
    data = bytearray(b"".join(random_log(rng, rng.choice([0, 0.01, 0.05]))))
    match rng.randrange(8):
        case 0:
            del data[rng.randrange(len(data)) :]
        case 1:
            data[rng.randrange(len(data))] ^= 1 << rng.randrange(8)
        case 2:
            struct.pack_into(">i", data, 8, rng.choice([-(1 << 31), -12, -1, 0, 48, 49, (1 << 31) - 1]))
    return bytes(data)


def fields(record: Any) -> tuple[Any, ...]:
    return record.offset, record.timestamp, record.key, record.value, record.headers


def attributes_of(instance: object, names: str) -> list[Any]:
    return [getattr(instance, name) for name in names.split()]


def outcomes(loaded: Kernels, data: bytes) -> dict[str, object]:
    """Give the data to each function that reads bytes, and return its result or its error."""
    batch, line, record = loaded
    view = memoryview(data)
    body = data[HEADER_SIZE:]
    all_fields = [record.KEY, b"|", record.VALUE, record.OFFSET, record.TIMESTAMP, record.KEY_SIZE, record.VALUE_SIZE]
    statistics = "key_count value_count data_size has_zero_key has_zero_value has_headers is_padded has_overlong_varint"

    def summary() -> list[Any]:
        result = batch.BatchSummary()
        result.add(view)
        return attributes_of(result, "batches records min_count max_count max_size last_at first_ms last_ms")

    def copy() -> list[Any]:
        writer = record.RecordWriter(0)
        return [writer.add_all(record.RecordReader(data), 500), writer.records(), writer.base_ms, writer.max_ms]

    def encode_again() -> bytearray:
        out = bytearray()
        for read in record.RecordReader(data):
            content = record.record_content(read.key, read.value, record.header_list(read.headers))
            record.put_record(out, read.offset, read.timestamp, NOW_MS, content)
        return out

    def split() -> list[Any]:
        """The first bytes choose the delimiter, the separator and the null marker."""
        lines, rest = line.find_lines(data[4:], data[: 1 + len(data) % 2] or b"\n")
        pairs = line.split_pairs(lines, data[2 : 3 + len(data) // 2 % 2]) or ([], [])
        columns = [line.with_nulls(column, data[3 : 3 + len(data) % 3]) for column in (lines, *pairs)]
        return [rest, *map(list, columns), *map(line.size_range, columns), line.murmur2_partitions(pairs[0], 7)]

    def fill() -> list[Any]:
        lines, _ = line.find_lines(data, b"\2")
        keys, values = line.split_pairs(lines, b"\0") or (lines, lines)
        headers = record.header_lists([(("name", value),) for value in values[: len(data) % 2 * len(values)]])
        writers = [record.RecordWriter(NOW_MS), record.RecordWriter(-(1 << 63))]
        for writer in writers:
            writer.max_size = 300
        filler = record.BatchFiller(keys, line.with_nulls(values, b""), headers, [NOW_MS], "mark")
        stop = filler.fill_by_partition(writers, line.murmur2_partitions(keys, 2)), filler.index
        writers[0].max_size = 900
        return [stop, filler.fill(writers[0]), *((writer.records(), writer.marks) for writer in writers)]

    calls: dict[str, Callable[[], object]] = {
        "skip": lambda: batch.skip_batches(view),
        "similar": lambda: [batch.end_of_similar(view, 0, len(data), check) for check in (crc32c, None)],
        "summary": summary,
        "split": lambda: batch.with_bodies(data, reversed(batch.split_batches(data, False))),
        "records": lambda: list(map(fields, record.RecordReader(data))),
        "body": lambda: list(map(fields, record.RecordReader(body).begin_body(2, 7, NOW_MS, False))),
        "bodies": lambda: attributes_of(record.RecordReader(body).begin_bodies().check_all(), statistics),
        "positions": lambda: list(map(fields, record.RecordReader(data).records_at([0, 90, 91, 400, 1 << 40]))),
        "format": lambda: record.RecordReader(data).format(all_fields, b"null", None, *ANY_TIME),
        "quote": lambda: record.RecordReader(data).format([record.EMPTY_HEADERS, record.KEY], b"", str.encode, 0, 9999),
        "offsets": lambda: record.RecordReader(data).regular_offsets(),
        "scan": lambda: [record.scan_records(view, False, *ANY_TIME), record.scan_records(view, True, 0, NOW_MS)],
        "bytes": lambda: record.record_bytes(record.RecordReader(data)),
        "copy": copy,
        "encode": encode_again,
        "lines": split,
        "digits": lambda: line.has_digit_run(data, len(data) % 4),
        "fill": fill,
    }
    results: dict[str, object] = {}
    for name, call in calls.items():
        try:
            results[name] = call()
        except Rejected as error:
            results[name] = error.code, error.message
        except (IndexError, OverflowError) as error:  # C has other messages for these
            results[name] = type(error)
    return results
