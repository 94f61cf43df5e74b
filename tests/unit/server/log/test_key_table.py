"""The hash tables of compaction, with and without NumPy, give the same results as a dictionary."""

import sys
from random import Random
from zlib import crc32

import pytest

from kcli_server.log.key_table import KeyTable
from kcli_server.log.latest_records import new_key_table
from kcli_server.log.numpy_key_table import NumpyKeyTable
from tests.support.thorough import seeds


@pytest.fixture(params=[KeyTable, NumpyKeyTable])
def table_class(request: pytest.FixtureRequest) -> type[KeyTable]:
    return request.param


def numbers_in(table: KeyTable, below: int) -> set[int]:
    return {number for number, value in enumerate(table.only_numbered(bytearray([1]) * below)) if value}


def test_key_table_keeps_the_highest_record_number_of_each_key(table_class: type[KeyTable]) -> None:
    table = table_class(load_factor=0.6)
    table.put([b"a", b"", b"a", b"b"], range(4))
    table.put([b"b", b"c", b"c"], [4, 7, 5])
    assert len(table) == 4
    assert table.only_numbered(bytearray(b"01234567")) == b"\x0012\x004\x00\x007"
    assert list(table.lacks([b"c", b"d", b""])) == [0, 1, 0]


def test_empty_compaction_key_table_reports_every_key_as_missing(table_class: type[KeyTable]) -> None:
    table = table_class(load_factor=0.6)
    table.put([], [])
    assert (len(table), table.lacks([b"", b"a"]), table.lacks([])) == (0, b"\1\1", b"")


@pytest.mark.parametrize("load_factor", [0.6, 0.99])
@pytest.mark.slow
def test_compaction_key_table_loses_no_keys_when_it_is_resized(table_class: type[KeyTable], load_factor: float) -> None:
    for seed in seeds(7, thorough=20):
        rng, table, expected, next_number = Random(seed), table_class(load_factor), {}, 0
        all_keys = [b"%d" % number for number in range(rng.choice([10, 300, 50_000]))]
        for _ in range(8):
            keys = rng.choices(all_keys, k=rng.choice([1, 50, 5_000]))
            numbers = range(next_number, next_number := next_number + len(keys))
            table.put(keys, numbers)
            expected.update(zip(keys, numbers, strict=True))
        assert len(table) == len(expected), seed
        assert numbers_in(table, next_number) == set(expected.values()), seed
        assert table.lacks(all_keys) == bytes(key not in expected for key in all_keys), seed


class SameHash(bytes):
    def __hash__(self) -> int:
        return 0


def test_keys_that_share_one_of_their_two_hashes_are_different_keys(table_class: type[KeyTable]) -> None:
    assert crc32(b"plumless") == crc32(b"buckeroo")
    table = table_class(load_factor=0.6)
    table.put([b"plumless", SameHash(b"a"), SameHash(b"b"), SameHash(b"a")], range(4))
    assert list(table.lacks([b"buckeroo", SameHash(b"b"), SameHash(b"c")])) == [1, 0, 1]
    table.put([b"buckeroo", SameHash(b"c")], range(4, 6))
    assert numbers_in(table, 6) == {0, 2, 3, 4, 5}


def test_numpy_is_used_only_if_it_is_installed(monkeypatch: pytest.MonkeyPatch) -> None:
    assert type(new_key_table()) is NumpyKeyTable
    monkeypatch.delitem(sys.modules, NumpyKeyTable.__module__)
    monkeypatch.setitem(sys.modules, "numpy", None)
    assert type(new_key_table()) is KeyTable
