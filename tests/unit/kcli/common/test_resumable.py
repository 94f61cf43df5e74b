"""A second process finds out what the first one has written, and continues without a duplicate."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from kcli.common.resumable.run_journal import RunJournal
from kcli.common.resumable.target_writer import TargetWriter, WriteStart, producer_settings
from kcli.errors import Failure, Setup
from kcli.pipeline.encoding import encode_values
from tests.support.log_broker import LOSE, LogCluster
from tests.unit.kcli.common.test_ranges import opened
from tests.unit.kcli.pipeline.test_fetcher import QUICK, T0, batch

VALUES = [b"%d" % number for number in range(8)]
BATCHES = [encode_values(VALUES[index : index + 2], [1, 1], 1000, 0, None) for index in range(0, 8, 2)]


@contextmanager
def process(cluster: LogCluster) -> Iterator[TargetWriter]:
    with opened(cluster) as source:
        yield TargetWriter(source, producer_settings(QUICK))


def interrupted_write(cluster: LogCluster) -> dict[tuple[str, int], WriteStart]:
    """Write three of the four batches."""
    with process(cluster) as writer:
        starts = writer.starts([T0])
        writer.write({T0: BATCHES[:3]})
    return starts


def test_records_of_other_producers_are_not_counted() -> None:
    with LogCluster({"t": 1}, troubles=[None, LOSE]) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.logs[T0].append(batch(VALUES[6:]))
        arrived = writer.read_back(starts)[T0]
        assert (arrived.count, arrived.has_others, arrived.is_known) == (6, True, True)


def test_batches_that_are_in_the_log_but_not_visible_yet_are_not_appended_again() -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.ends[T0] = 2  # the high watermark waits for a follower
        arrived = writer.read_back(starts)[T0]
        assert arrived.count == 2
        writer.continue_write(T0, arrived)
        writer.write({T0: BATCHES[1:]})
        assert cluster.values() == VALUES


@pytest.mark.parametrize(("log_start", "count", "is_known"), [(4, 6, True), (6, 0, False)])
def test_the_count_is_known_while_the_last_batch_is_there(log_start: int, count: int, is_known: bool) -> None:
    with LogCluster({"t": 1}) as cluster, process(cluster) as writer:
        starts = interrupted_write(cluster)
        cluster.log_start[T0] = log_start
        arrived = writer.read_back(starts)[T0]
        assert (arrived.count, arrived.is_known) == (count, is_known)


def test_settings_without_idempotence_are_refused() -> None:
    with pytest.raises(Setup, match="turn idempotence off"):
        producer_settings({"acks": "1"})


def test_two_runs_with_one_subject_exclude_each_other(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with (
        RunJournal("copy", {"topic": "a"}).locked(),
        RunJournal("copy", {"topic": "b"}).locked(),
        pytest.raises(Failure, match="Another kcli copy is writing the same records"),
        RunJournal("copy", {"topic": "a"}).locked(),
    ):
        pytest.fail("both runs have the lock")
