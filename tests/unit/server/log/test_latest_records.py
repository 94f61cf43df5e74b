"""The table of keys for compaction: its memory is limited, and it never misses the latest record of a key."""

from random import Random

import pytest

from kcli_server.log.latest_records import AT_ONCE, KEPT_BYTES, STAYS, SUPERSEDED, TOMBSTONE, LatestRecords


@pytest.mark.parametrize("buffer_bytes", [1 << 20, 3 * KEPT_BYTES], ids=["keys are kept", "hashes are"])
def test_compaction_marks_all_but_the_latest_record_of_each_key_as_superseded(buffer_bytes: int) -> None:
    table = LatestRecords(buffer_bytes)
    table.add([b"a", b"", b"a", b"b", None], bytes([STAYS, STAYS, TOMBSTONE, STAYS, STAYS]))
    table.update_marks()
    assert list(table.marks) == [SUPERSEDED, STAYS, TOMBSTONE, STAYS, SUPERSEDED]
    table.skip(2)
    table.add([b"a", b"c"], bytes([STAYS, TOMBSTONE]))
    table.update_marks()
    assert list(table.marks) == [SUPERSEDED, STAYS, SUPERSEDED, STAYS, SUPERSEDED, 0, 0, STAYS, TOMBSTONE]
    earlier = [([b"", b"a", b"b", b"c", b"d"], bytes([STAYS] * 5)), ([None, b"e"], bytes([STAYS, TOMBSTONE]))]
    assert list(table.marks_of_earlier(earlier)) == [SUPERSEDED] * 4 + [STAYS, SUPERSEDED, TOMBSTONE]


@pytest.mark.parametrize("list_size", [1, 1000])
def test_compaction_finds_superseded_records_in_the_cleaned_log_for_any_batch_size(list_size: int) -> None:
    table, keys = LatestRecords(1 << 20), [b"%d" % number for number in range(3 * AT_ONCE)]
    table.add(keys[::3], bytes([STAYS]) * AT_ONCE)
    table.update_marks()
    lists = [keys[start : start + list_size] for start in range(0, len(keys), list_size)]
    marks = table.marks_of_earlier((some_keys, bytes([STAYS]) * len(some_keys)) for some_keys in lists)
    assert marks == bytes([SUPERSEDED, STAYS, STAYS]) * AT_ONCE


def test_first_batch_may_have_more_keys_than_the_buffer_holds() -> None:
    table = LatestRecords(0)
    table.add([b"%d" % (number % 1000) for number in range(2000)], bytes([STAYS]) * 2000)
    table.update_marks()
    assert list(table.marks) == [SUPERSEDED] * 1000 + [STAYS] * 1000


def test_compaction_keeps_the_same_records_with_hashed_keys_as_with_full_keys() -> None:
    for seed in range(50):
        rng, tables = Random(seed), [LatestRecords(1 << 20), LatestRecords(1 << 12)]
        for _ in range(6):
            keys = [rng.choice([None, b"%d" % rng.randrange(60)]) if seed % 2 else b"%d" % n for n in range(30)]
            marks = bytes(rng.choices([STAYS, TOMBSTONE], k=30))
            for table in tables:
                table.add(keys, marks)
        for table in tables:
            table.update_marks()
        assert tables[0].marks == tables[1].marks, seed


def test_dedupe_buffer_accepts_the_first_batch_always_and_later_ones_only_if_they_fit() -> None:
    table = LatestRecords(1 << 20)  # 65,536 cells, of which three fifths are used, and 131,072 marks
    assert table.has_room_for(1_000_000)
    table.add([b"%d" % n for n in range(30_000)], bytes([STAYS]) * 30_000)
    assert table.has_room_for(9_000)
    assert not table.has_room_for(10_000)
    table.skip(100_000)
    assert table.has_room_for(1_072)
    assert not table.has_room_for(1_073)


def test_repeated_key_takes_only_one_slot_in_the_compaction_dedupe_buffer() -> None:
    table = LatestRecords(0)  # 38 keys, 64 records
    table.add([b"a"] * 30, bytes([STAYS]) * 30)
    assert table.has_room_for(34)
    assert not table.has_room_for(36)


def test_records_skipped_by_the_dedupe_buffer_keep_their_position_and_are_discarded() -> None:
    table = LatestRecords(1 << 20)
    table.add([b"a", b"b"], bytes([STAYS, STAYS]))
    table.skip(2)
    table.add([b"b"], bytes([STAYS]))
    table.update_marks()
    assert list(table.marks) == [STAYS, SUPERSEDED, SUPERSEDED, SUPERSEDED, STAYS]


def test_dedupe_buffer_still_finds_superseded_records_after_it_starts_hashing_keys() -> None:
    table, rng = LatestRecords(1 << 18), Random(1)  # keeps about 1,600 keys
    keys = [b"%d" % rng.randrange(5_000) for _ in range(24_000)]
    for start in range(0, len(keys), 100):
        table.add(keys[start : start + 100], bytes([STAYS]) * 100)
    table.update_marks()
    latest = {key: number for number, key in enumerate(keys)}
    assert list(table.marks) == [STAYS if latest[key] == number else SUPERSEDED for number, key in enumerate(keys)]
