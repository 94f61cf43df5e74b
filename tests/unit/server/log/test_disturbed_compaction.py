"""Compaction meets a change of policy, a crash and a move. tests/sim/compaction_states.py mixes these at random."""

from dataclasses import replace
from itertools import combinations
from random import Random

import pytest

from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.log import checkpoint_formats
from kcli_server.log.log_manager import LogManager
from kcli_server.log.partition_log import AppendOrigin, PartitionLog
from kcli_server.model.log_configs import LogConfig
from tests.sim.compaction_states import ManualWorkers
from tests.sim.disk import MemoryDisk
from tests.sim.inodes import Temper
from tests.support.server_parts.log_dirs import EIO, ID_ONE, ONE, TOPIC, TWO, Node
from tests.support.server_parts.logs import ABORT, NOW, CountingRng, idempotent, marker, stored_records

# Two segments of two records each are too large to be merged.
DELETE = LogConfig(segment_bytes=250, min_cleanable_dirty_ratio=0, delete_retention_ms=0)
COMPACT = replace(DELETE, cleanup_policy=frozenset({"compact"}))
RECOVERY_POINTS = f"{ONE}/{checkpoint_formats.RECOVERY_POINTS}"


class CompactingNode(Node):
    def __init__(self, configs: LogConfig = COMPACT) -> None:
        super().__init__()
        self.disk.sync_dir("/")
        self.ids = CountingRng()
        self.restart(configs)
        self.dirs.create_log("t", 0, TOPIC, configs, ID_ONE)
        self.dirs.checkpoint()

    def restart(self, configs: LogConfig, temper: Temper = Temper.KEEP) -> None:
        self.disk = self.disk.crashed(Random(0), temper)
        self.disk.before = lambda operation, path: None
        self.workers = ManualWorkers(self.disk)
        self.dirs = LogManager(self.disk, self.clock, self.ids, self.paths, workers=self.workers)
        self.dirs.claim(1)
        self.dirs.load(lambda topic: configs)

    @property
    def log(self) -> PartitionLog:
        log = self.dirs.get("t", 0)
        assert log is not None
        return log

    def write(self, *segments: str, at: int = NOW) -> None:
        """Write closed segments. Each letter is the key of a record; a capital is that key's tombstone."""
        for keys in segments:
            for key in keys:
                self.log.append(build([Record(0, at, key.lower().encode(), None if key.isupper() else b"v")]), 0, at)
            self.log.roll(at)
        self.log.hw = self.log.leo

    def keys(self) -> str:
        records = stored_records(self.log, hides_aborted=True)
        return b"".join(record.key if record.value else record.key.upper() for record in records if record.key).decode()

    def compact(self) -> None:
        self.clock.ms += 20_000
        self.dirs.sync()

    def finish_round(self) -> None:
        rng = Random(0)
        assert self.dirs.cleaner.has_round(self.log)
        while self.dirs.cleaner.has_round(self.log):
            self.workers.advance(rng, death_probability=0)

    def crashes_during_compaction(self) -> list[MemoryDisk]:
        """Compact, and return what a power cut would leave before each sync of a directory."""
        disks = []

        def crash(operation: str, path: str) -> None:
            if operation == "sync_dir":
                disks.append(self.disk.crashed(Random(0), Temper.LOSE))

        self.disk.before = crash
        self.compact()
        assert disks
        return disks

    def copy(self) -> None:
        """Begin or continue a move to the second directory."""
        futures = self.dirs.future_logs
        copy = futures.get("t", 0) or futures.create("t", 0, TOPIC, COMPACT, self.dirs.dirs[1])
        while copy.leo < self.log.leo:
            copy.append_as_follower(self.log.read(copy.leo, 1000, self.log.leo).data, NOW)

    def finish_move(self) -> None:
        self.copy()
        self.dirs.future_logs.replace_original("t", 0)


def test_no_crash_loses_records_if_compaction_is_turned_off_while_the_broker_is_down() -> None:
    node = CompactingNode()
    node.write("ax", "bx", "cx")
    for disk in node.crashes_during_compaction():
        node.disk = disk
        for _ in range(2):
            node.restart(DELETE)
            assert (node.log.leo, node.keys().replace("x", "")) == (6, "abc")


def test_no_crash_reopens_a_transaction_whose_marker_compaction_removes() -> None:
    node = CompactingNode()
    node.log.append(idempotent(8, 0, key=b"x", transactional=True), 0, NOW)
    node.write("ab")
    node.log.append(marker(8, ABORT, epoch=1), 0, NOW, origin=AppendOrigin.COORDINATOR)
    node.write("cd")
    for key in "ef":
        node.compact()
        node.write(key)
    assert len(stored_records(node.log)) == 7
    node.dirs.checkpoint()
    disks = node.crashes_during_compaction()
    assert len(stored_records(node.log)) == 6
    for disk in disks:
        node.disk = disk
        node.restart(COMPACT)
        assert (node.log.lso(node.log.leo), node.keys()) == (8, "abcdef")


@pytest.mark.parametrize("loses_cleaned_offsets", [False, True])
def test_the_gaps_of_compaction_are_accepted_after_the_recovery_points_were_lost(loses_cleaned_offsets: bool) -> None:
    node = CompactingNode()
    node.write("ax", "bx", "cx")
    node.compact()
    node.dirs.reconfigure(node.log, DELETE)
    node.disk.remove(RECOVERY_POINTS)
    if loses_cleaned_offsets:
        node.disk.remove(f"{ONE}/{checkpoint_formats.CLEANED}")
    for _ in range(2):
        node.restart(DELETE)
        assert node.keys() == "abcx"


@pytest.mark.parametrize(("loses_recovery_points", "keys"), [(False, "d"), (True, "df")])
def test_a_real_gap_passes_for_compaction_only_without_recovery_points(loses_recovery_points: bool, keys: str) -> None:
    node = CompactingNode()
    node.write("ax", "bx", "cx")
    node.compact()
    node.dirs.close()
    for path in node.disk.files():
        if path.startswith(f"{node.log.path}/0"):
            node.disk.remove(path)
    node.restart(DELETE)
    node.write("d", "e", "f")
    node.log.segments[1].file().truncate(0)
    if loses_recovery_points:
        node.disk.remove(RECOVERY_POINTS)
    node.restart(DELETE)
    assert node.keys() == keys


def test_no_power_cut_after_the_first_start_loses_the_file_of_the_recovery_points() -> None:
    node = CompactingNode()
    node.disk.remove(RECOVERY_POINTS)
    node.restart(DELETE)
    assert node.disk.crashed(Random(0), Temper.LOSE).exists(RECOVERY_POINTS)


def test_many_logs_share_one_checkpoint_before_compaction_and_one_when_it_is_turned_off() -> None:
    node, renamed = CompactingNode(), list[str]()
    logs = [node.dirs.create_log("u", index, TOPIC, COMPACT, ID_ONE) for index in range(5)]
    for log in logs:
        log.append(idempotent(8, 0, 2, key=b"x"), 0, NOW)
        log.roll(NOW)
        log.hw = log.leo
    node.disk.before = lambda operation, path: renamed.append(path) if operation == "rename" else None
    node.compact()
    for log in logs:
        log.append(idempotent(8, 2, key=b"y"), 0, NOW)
        log.flush()  # so that a further checkpoint would have something to write
        node.dirs.reconfigure(log, DELETE)
    assert [len(stored_records(log)) for log in logs] == [2] * 5
    assert sum(RECOVERY_POINTS in path for path in renamed) == 2
    assert sum(checkpoint_formats.CLEANED in path for path in renamed) == 1


@pytest.mark.parametrize(
    ("is_requested", "change", "keys"),
    [(False, "policy", "axbx"), (True, "policy", "abx"), (False, "move", "axbx"), (True, "move", "axbx")],
)
def test_a_running_round_ends_at_a_change_but_a_requested_one_ignores_the_policy(
    is_requested: bool, change: str, keys: str
) -> None:
    node = CompactingNode()
    node.write("ax", "bx")
    node.workers.is_manual = True
    if is_requested:
        node.dirs.cleaner.request_round(node.log)
    else:
        node.compact()
    if change == "move":
        node.copy()
    else:
        node.dirs.reconfigure(node.log, DELETE)
    node.finish_round()
    assert node.keys() == keys


@pytest.mark.parametrize("cause", ["dirty ratio", "new configs", "request"])
def test_a_move_revives_neither_deleted_nor_aborted_records(cause: str) -> None:
    node = CompactingNode()
    node.log.append(idempotent(8, 0, key=b"x", transactional=True), 0, NOW)
    node.write("a")
    node.copy()
    node.log.append(marker(8, ABORT, epoch=1), 0, NOW, origin=AppendOrigin.COORDINATOR)
    for key in "Abcd":
        node.write(key)
        if cause == "request":
            node.dirs.cleaner.request_round(node.log)
        elif cause == "new configs":
            node.dirs.reconfigure(node.log, COMPACT)
        node.compact()
    assert node.keys() == ("Abcd" if cause == "request" else "aAbcd")
    node.finish_move()
    assert node.keys() == "aAbcd"


def test_compaction_resumes_if_the_target_fails_and_the_repaired_copy_begins_again() -> None:
    node = CompactingNode()
    node.write("a")
    node.copy()
    node.dirs.dirs[1].fail(OSError(EIO, f"{TWO} has failed"))
    for key in "Ab":
        node.write(key)
        node.compact()
    assert node.keys() == "b"
    node.dirs.close()
    node.restart(COMPACT)
    node.finish_move()
    assert node.keys() == "b"


@pytest.mark.parametrize("rolls", [rolls for count in range(4) for rolls in combinations((1, 2, 3), count)], ids=str)
def test_records_younger_than_the_compaction_lag_survive_however_the_segments_divide(rolls: tuple[int, ...]) -> None:
    node = CompactingNode(replace(COMPACT, min_compaction_lag_ms=60_000, segment_bytes=1000))
    for age_ms in (90_000, 0, 0, 90_000):
        node.log.append(build([Record(0, NOW - age_ms, b"a", b"v")]), 0, NOW)
        if node.log.leo in rolls:
            node.log.roll(NOW)
    node.write("")
    node.compact()
    assert node.keys() == "aaaa"
    node.clock.ms += 60_000
    node.compact()
    assert node.keys() == "a"
