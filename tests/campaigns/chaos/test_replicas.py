"""Which replicas on disk count as equal."""

from pathlib import Path

from kcli_protocol.records.batch import stamp
from kcli_server.log.checkpoint_formats import format_epochs
from tests.campaigns.chaos import replicas
from tests.support.server_parts.logs import idempotent


def batch(base: int, count: int, epoch: int = 0, body: bytes = b"") -> bytes:
    length = replicas.HEAD.size - replicas.BEFORE_LENGTH + len(body)
    return replicas.HEAD.pack(base, length, epoch, 2, 0, 0, count - 1) + body


def directory(path: Path, *segments: bytes, epochs: tuple[tuple[int, int], ...] = ((0, 0),), base: int = 0) -> Path:
    path.mkdir()
    for number, data in enumerate(segments):
        (path / f"{base + number * 10:020d}.log").write_bytes(data)
    (path / "leader-epoch-checkpoint").write_bytes(format_epochs(epochs))
    return path


def test_replicas_with_different_segment_boundaries_are_equal(tmp_path: Path) -> None:
    first = directory(tmp_path / "a", batch(0, 10) + batch(10, 5))
    second = directory(tmp_path / "b", batch(0, 10), batch(10, 5))
    assert replicas.differences([first, second]) == []


def test_replicas_are_compared_from_the_highest_log_start_offset(tmp_path: Path) -> None:
    first = directory(tmp_path / "a", batch(0, 10), batch(10, 5))
    second = directory(tmp_path / "b", batch(10, 5), base=10, epochs=((0, 10),))
    assert replicas.differences([first, second]) == []


def test_replicas_with_different_end_offsets_are_reported(tmp_path: Path) -> None:
    first, second = directory(tmp_path / "a", batch(0, 10)), directory(tmp_path / "b", batch(0, 10), batch(10, 5))
    assert replicas.differences([first, second]) == ["a ends at [10, 15]"]


def test_replicas_with_different_batch_bytes_are_reported(tmp_path: Path) -> None:
    first, second = (
        directory(tmp_path / "a", batch(0, 10, body=b"x")),
        directory(tmp_path / "b", batch(0, 10, body=b"y")),
    )
    assert replicas.differences([first, second]) == ["a: the batches at offset 0 differ"]


def test_replicas_with_different_leader_epochs_are_reported(tmp_path: Path) -> None:
    first = directory(tmp_path / "a", batch(0, 10), epochs=((0, 0), (2, 5), (3, 10)))
    second = directory(tmp_path / "b", batch(0, 10), epochs=((0, 0),))
    assert replicas.differences([first, second]) == ["a: the leader epochs differ: [(), ((2, 5),)]"]


def test_quorum_logs_may_differ_in_length_but_must_not_diverge(tmp_path: Path) -> None:
    first = directory(tmp_path / "a", batch(0, 10) + batch(10, 5, 1))
    second, third = directory(tmp_path / "b", batch(0, 10)), directory(tmp_path / "c", batch(0, 10) + batch(10, 5, 2))
    assert replicas.forks([first, second]) == []
    assert replicas.forks([first, second, third]) == ["a: the batches at offset 10 differ"]


def test_the_producer_epochs_are_those_of_the_batches_with_the_offsets(tmp_path: Path) -> None:
    first, resent = idempotent(7, 0, count=2), idempotent(7, 0, epoch=1)
    stamp(resent, 0, base_offset=2, leader_epoch=0)
    replica = directory(tmp_path / "a", bytes(first + resent))
    assert replicas.producer_epochs(replica, [0, 1]) == {0}
    assert replicas.producer_epochs(replica, [1, 2]) == {0, 1}
