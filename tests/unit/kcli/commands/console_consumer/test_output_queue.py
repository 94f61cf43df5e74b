"""The queue of printed text that waits for a slow reader tracks, to the byte, which records have been written."""

from random import Random

import pytest

from kcli.client.model import TopicPartition
from kcli.commands.console_consumer.output_queue import OutputQueue, PrintedRecords
from tests.support.thorough import seeds

T0, T1 = TopicPartition("t", 0), TopicPartition("t", 1)


def printed_records(partition: tuple[str, int], first: int, *texts: bytes) -> PrintedRecords:
    """Combine several printed records into one text, which can be split into records again."""
    singles = [PrintedRecords(partition, text, first + number + 1, 1) for number, text in enumerate(texts)]
    return PrintedRecords(partition, b"".join(texts), first + len(texts), len(texts), lambda: singles)


def waiting() -> OutputQueue:
    queue = OutputQueue()
    for printed in (
        printed_records(T0, 10, b"a\n", b"bb\n", b"c\n"),
        printed_records(T1, 0, b"d\n", b"\n"),
        printed_records(T0, 13, b"e\n"),
    ):
        queue.add(printed)
    return queue


def test_output_queue_advances_the_offset_only_after_a_records_last_byte_is_written() -> None:
    text = waiting()
    assert text.mark_written(1) == {}
    assert (text.partial_record, text.partial_keys) == (b"\n", {T0})
    assert text.mark_written(1) == {T0: 11}
    assert text.mark_written(5) == {T0: 13}
    assert text.mark_written(3) == {T1: 2}
    assert text.mark_written(2) == {T0: 14}
    assert not text


def test_partly_written_records_are_not_dropped() -> None:
    text = waiting()
    text.mark_written(3)
    assert text.drop([T0]) == 2
    assert text.text() == b"b\nd\n\n"
    assert text.mark_written(5) == {T0: 12, T1: 2}


@pytest.mark.parametrize("seed", seeds(8, thorough=20))
def test_partial_writes_do_not_change_the_output(seed: int) -> None:
    rng, text, out, behind = Random(seed), waiting(), b"", dict[tuple[str, int], int]()
    first_text = text.text()
    while text:
        rest = text.text()
        size = rng.randint(0, len(rest))
        out += rest[:size]
        behind |= text.mark_written(size)
        assert text.size == len(first_text) - len(out)
    assert (out, behind) == (first_text, {T0: 14, T1: 2})
