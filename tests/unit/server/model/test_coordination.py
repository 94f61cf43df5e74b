"""A coordinator's records are split into parts that each fit into a batch."""

import pytest

from kcli_protocol.records import batch, build
from kcli_server.model.coordination import Entry, split_entries

SMALL = Entry(b"1234", None)  # counts as 20 bytes
LARGE = Entry(b"1234", bytes(100))


@pytest.mark.parametrize(
    "parts",
    [[], [[SMALL, SMALL], [SMALL, SMALL], [SMALL]], [[LARGE], [SMALL], [LARGE], [SMALL, SMALL]]],
    ids=["no records", "full parts", "oversized records"],
)
def test_records_are_split_in_their_order(parts: list[list[Entry]]) -> None:
    assert list(split_entries([entry for part in parts for entry in part], 40)) == parts


def test_a_part_of_many_records_fits_into_its_batch() -> None:
    part = next(split_entries([Entry(bytes(100), None)] * 10_000, 1 << 20))
    data = build.build([batch.Record(0, 1, key, value) for key, value in part])
    assert len(data) <= batch.HEADER_SIZE + (1 << 20)
