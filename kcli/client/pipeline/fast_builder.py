"""Loads aiokafka's compiled batch builder, which encodes keyed records several times as fast as `encoding` does.

Like the reader in `kcli_protocol.records.fast_reader`, the builder is private to aiokafka. So it must first encode some
samples exactly as kcli does. Otherwise kcli encodes all records itself, and a notice is written to standard error.

It gets no headers and no negative timestamps: it rejects header names that are not UTF-8, and takes -1 for "not set".
"""

import sys
from collections.abc import Callable
from functools import cache, partial
from typing import Never, Protocol

from kcli_protocol.records import body, fast_reader
from kcli_protocol.records.batch import HEADER_SIZE, MAGIC, NONE


class Builder(Protocol):
    def append(
        self, offset: int, timestamp_ms: int, key: bytes | None, value: bytes | None, headers: list[Never], /
    ) -> object:
        """Add a record. Return None instead if it does not fit; the first record always fits."""

    def size(self) -> int: ...
    def build(self) -> bytearray: ...


# Takes the size limit of the batch.
NewBuilder = Callable[[int], Builder]


@cache
def load() -> NewBuilder | None:
    """Import and test the builder. Return None if it cannot be used."""
    fast_reader.postpone_rest_of_aiokafka()
    try:
        from aiokafka.record._crecords.default_records import DefaultRecordBatchBuilder

        # No compression, transaction, producer id, epoch or sequence: kcli uses the records, and not their header.
        new_builder = partial(DefaultRecordBatchBuilder, MAGIC, NONE, False, -1, -1, -1)
        if _agrees_with_body(new_builder):
            return new_builder
        reason = "it encodes records differently"
    # An unknown release can fail in any way.
    except Exception as error:
        reason = f"{type(error).__name__}: {error}"
    sys.stderr.write(f"kcli cannot use the record encoder of this aiokafka ({reason}), and uses its own, slower one.\n")
    return None


def _agrees_with_body(new_builder: NewBuilder) -> bool:
    """Return whether the builder encodes sample records like `body`, and obeys its size limit."""
    base_ms = 1 << 40
    max_size = 1_000
    builder = new_builder(max_size)
    expected = b""
    for offset, (delta_ms, key, value) in enumerate([(0, b"key", b"v" * 200), (-100, None, b""), (900, b"", None)]):
        if builder.append(offset, base_ms + delta_ms, key, value, []) is None:
            return False
        expected += body.record(offset, delta_ms, key, value, ())
    return (
        builder.append(3, base_ms, None, bytes(max_size), []) is None
        and new_builder(0).append(0, base_ms, None, b"first", []) is not None
        and builder.size() == HEADER_SIZE + len(expected)
        and builder.build()[HEADER_SIZE:] == expected
    )
