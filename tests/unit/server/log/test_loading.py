"""Loading the logs of all directories in steps."""

from kcli_server.log import producer_snapshots
from kcli_server.log.log_manager import LogManager
from kcli_server.log.segment_check import TURN_BATCHES
from tests.support.server_parts.log_dirs import CONFIGS, ONE, TOPIC, Node
from tests.support.server_parts.logs import NOW, idempotent, new_disk, open_log, records, reopened


def claimed(node: Node) -> LogManager:
    dirs = node.made()
    dirs.claim(1)
    return dirs


def test_checkpoints_stay_complete_while_logs_are_recovered() -> None:
    node = Node(ONE)
    dirs = node.started()
    for index in range(3):
        dirs.create_log("t", index, TOPIC, CONFIGS).append(records(5), 0, NOW)
    dirs.checkpoint()
    node.killed()
    marks = node.disk.read(f"{ONE}/recovery-point-offset-checkpoint")
    dirs, steps = claimed(node), 0
    for _ in dirs.load_in_steps(lambda topic: CONFIGS):
        steps += 1
        dirs.checkpoint()  # the metadata log in the same directory may trigger this
        assert node.disk.read(f"{ONE}/recovery-point-offset-checkpoint") == marks
    assert steps == 3
    assert [log.leo for log in dirs] == [5, 5, 5]


def test_a_large_log_is_recovered_in_steps() -> None:
    """A node that was killed takes part in the quorum while it recovers its logs."""
    node = Node(ONE)
    log = node.started().create_log("t", 0, TOPIC, CONFIGS)
    for _ in range(3 * TURN_BATCHES):
        log.append(records(1), 0, NOW)
    node.killed()
    dirs = claimed(node)
    assert len(list(dirs.load_in_steps(lambda topic: CONFIGS))) == 3 + 1
    assert [log.leo for log in dirs] == [3 * TURN_BATCHES]


def test_producer_state_without_a_snapshot_is_restored_in_steps() -> None:
    """If a snapshot was lost, even a clean start reads the whole log."""
    node = Node(ONE)
    dirs = node.started()
    log = dirs.create_log("t", 0, TOPIC, CONFIGS)
    for sequence in range(3 * TURN_BATCHES):
        log.append(idempotent(7, sequence), 0, NOW)
    dirs.close()
    node.disk.remove(f"{log.path}/{log.leo:020d}.snapshot")
    dirs = claimed(node)
    assert len(list(dirs.load_in_steps(lambda topic: CONFIGS))) == 3 + 1
    assert [entry.last_sequence for log in dirs for entry in log.producers.snapshot_entries()] == [3 * TURN_BATCHES - 1]


def test_shutdown_before_the_logs_are_loaded_leaves_all_files_unchanged() -> None:
    """The node was killed before, found no quorum, and is stopped: the next start must not assume a clean stop."""
    node = Node(ONE)
    dirs = node.started()
    dirs.create_log("t", 0, TOPIC, CONFIGS).append(records(5), 0, NOW)
    dirs.checkpoint()
    node.killed()
    before = dict(node.disk.files())
    claimed(node).close()
    assert node.disk.files() == before


def test_clean_restarts_do_not_pile_up_producer_snapshots() -> None:
    disk = new_disk()
    log = open_log(disk)
    for sequence in range(5):
        log.append(idempotent(7, sequence), 0, NOW)
        log = reopened(log, disk, clean=True)
    assert producer_snapshots.offsets(disk, log.path) == [5]
    assert [entry.last_sequence for entry in log.producers.snapshot_entries()] == [4]
