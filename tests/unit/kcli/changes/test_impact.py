"""A preview says how much space a deletion frees, and how many of its records each group has not read."""

import pytest

from kcli.changes.effects import render, usage
from kcli.client.model import TopicPartition
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script
from tests.support.running.terminal import Keyboard

# Each offset takes 100 bytes on each of two brokers. The first 40 records of orders-0 are older than an hour.
WORLD = """broker 1 2
now 1700000000000
topic orders 1:12:12 1:12:12
log orders 0 0 100 1699996360000 1000
log orders 1 0 10 1699999000000 1000
size orders 0 1 10000
size orders 0 2 10000
group late Classic consumer Empty
commit late orders 0 10
group quick Classic consumer Empty
commit quick orders 0 100
commit quick orders 1 10
group unrelated Classic consumer Empty"""


@pytest.fixture
def preview(tmp_path, monkeypatch):
    """Run a command after the given changes to WORLD, decline its prompt, and return what it has printed."""
    script = Script(tmp_path)
    script(WORLD)
    Keyboard("n\n", monkeypatch)
    return lambda line, *changes: script("\n".join([*changes, f"terminal kcli {line}"]))


@pytest.mark.parametrize(
    ("line", "freed", "unread"),
    [
        ("topics delete orders", "about 22.0 kB", "100"),
        ("delete-records orders -p 0 --before-offset 50", "up to about 10.0 kB", "40"),
        ("configs alter orders retention.ms=1h", "up to about 8.0 kB", "30"),
        ("configs alter orders retention.bytes=2500", "up to about 15.0 kB", "about 65"),
        ("configs alter orders retention.ms=1h retention.bytes=9000", "up to about 8.0 kB", "about 30"),
    ],
)
def test_each_deletion_shows_the_freed_space_and_the_unread_records(preview, line, freed, unread):
    output = preview(line)
    assert f"This frees {freed} on all replicas together.\n" in output
    assert f"Group late has not read {unread} of these records.\n" in output
    assert "read all of these records" in output.partition("Group quick has ")[2]
    assert "unrelated" not in output


@pytest.mark.parametrize(
    ("change", "line"),
    [
        ("mute 2", "This frees about 11.0 kB on some replicas. For the others, the amount is unknown."),
        ("mute 1 2", "The disk space that this frees is unknown."),
    ],
)
def test_sizes_that_cannot_be_read_are_unknown(preview, change, line):
    output = preview("topics delete orders", change)
    assert line in output
    assert "Group late has not read 100 of these records." in output


def test_a_size_limit_without_sizes_leaves_the_unread_records_unknown(preview):
    output = preview("configs alter orders retention.bytes=2500", "mute 1 2")
    assert "The disk space that this frees is unknown." in output
    assert "read all" not in output


def test_a_size_limit_that_no_partition_exceeds_deletes_nothing_now(preview):
    output = preview("configs alter orders retention.bytes=1GB")
    assert "No partition is larger than that now." in output
    assert "Group" not in output


@pytest.mark.parametrize("option", ["--dry-run", ""])
@pytest.mark.parametrize(("policy", "has_note"), [("compact", True), ("compact,delete", False)])
def test_a_retention_has_no_effect_on_a_topic_that_is_only_compacted(preview, option, policy, has_note):
    output = preview(f"configs alter orders retention.ms=1h {option}", f"set orders cleanup.policy={policy}")
    assert ("The retention has no effect on orders" in output) is has_note


def test_an_offset_that_cannot_be_read_is_not_counted(tmp_path):
    script = Script(tmp_path)
    script(WORLD)
    script.world.committed["late"][TopicPartition("orders", 0)] = BrokerError(ErrorCode.UNSTABLE_OFFSET_COMMIT)
    groups = usage.group_offsets(script.world, ["orders"])
    assert ([*groups.offsets], groups.is_complete) == (["quick"], False)


def test_many_groups_are_listed_with_the_largest_loss_first():
    unread = {f"g{count}": count for count in range(1, 18)}
    lines = render.unread_records(unread, is_estimated=False, is_complete=True)
    assert (lines[0], lines[render.MAX_GROUP_LINES :]) == (
        "Group g17 has not read 17 of these records.",
        ["The groups g2, g1 have not read some of them either."],
    )
