"""The conditions that end a wait for a group: the group is stable, or has consumed all records."""

import pytest

from kcli.client.model import Broker, TopicPartition
from kcli.client.model.groups import Group, GroupMember
from kcli.client.model.streams import StreamsGroup, StreamsMember, StreamsTasks, Subtopology
from kcli.groups.plan.waiting import LogEntry, first_unfinished, obstacle_in_log, obstacle_to_stability, state_of

COORDINATOR = Broker(0, "localhost", 9092)
RECORD, EMPTIED_BATCH = LogEntry(1), LogEntry(0)
OF_7, COMMIT_7, ABORT_7 = LogEntry(1, 7), LogEntry(0, 7, commits=True), LogEntry(0, 7, commits=False)
OF_8, COMMIT_8 = LogEntry(1, 8), LogEntry(0, 8, commits=True)
UNREAD, OPEN = "has unread records", "has an open transaction"


ORDERS_0 = TopicPartition("orders", 0)


def member(client_id, epoch=None, assignment=(ORDERS_0,)):
    return GroupMember("id", None, client_id, "/127.0.0.1", assignment, epoch)


def group(kind, state, *members, epoch=None):
    return state_of(Group("billing", kind, state, "", members, COORDINATOR, epoch, epoch))


@pytest.mark.parametrize(
    ("state", "members", "obstacle"),
    [
        (group("Classic", "Stable", member("a"), member("b", assignment=())), 2, None),
        (group("Classic", "Stable", member("a"), member("b")), None, None),
        (group("Classic", "Stable", member("a"), member("b")), 1, "it is Stable with 2 members (a, b)"),
        (group("Classic", "PreparingRebalance", member("a")), 1, "it is PreparingRebalance with 1 member (a)"),
        (group("Classic", "Empty"), 0, None),
        (group("Classic", "Empty"), None, "it is Empty with 0 members"),
        (group("Consumer", "Stable", member("a", 3), epoch=3), 1, None),
        (group("Share", "Stable", member("a", 3), epoch=3), 1, None),
        (group("Share", "Stable", member("a", 2), epoch=3), 1, "it is Stable with 1 member (a), but not assigned yet"),
        (
            group("Share", "Stable", member("a", 3, assignment=()), epoch=3),
            1,
            "it is Stable with 1 member (a), but not assigned yet",
        ),
    ],
)
def test_a_group_is_stable_when_its_members_have_their_partitions(state, members, obstacle):
    assert obstacle_to_stability(state, members) == obstacle


def test_a_streams_group_also_reads_its_repartition_topics():
    topology = (Subtopology("0", ("lines",), (), ()), Subtopology("1", (), ("words",), ("counts",)))
    thread = StreamsMember("id", "process", "counter", "/127.0.0.1", 2, False, StreamsTasks(), StreamsTasks())
    state = state_of(StreamsGroup("count", "Stable", 2, 2, 0, topology, (thread,), COORDINATOR))
    assert (state.topics, state.repartition_topics) == ({"lines", "words"}, {"words"})
    assert obstacle_to_stability(state, 1) is None


@pytest.mark.parametrize(
    ("entries", "entries_after_end", "obstacle"),
    [
        ([], [RECORD], None),
        ([RECORD], [], UNREAD),
        ([COMMIT_7], [], None),
        ([EMPTIED_BATCH, COMMIT_7], [], None),
        ([OF_7, ABORT_7], [], None),
        ([OF_7, COMMIT_7], [], UNREAD),
        ([OF_7, ABORT_7, OF_7, COMMIT_7], [], UNREAD),
        ([OF_7, COMMIT_8, ABORT_7], [], None),
        ([OF_7, OF_8, ABORT_7], [], OPEN),
        ([OF_7], [COMMIT_7], UNREAD),
        ([OF_7], [RECORD, ABORT_7, OF_7, COMMIT_7], None),
    ],
)
def test_only_records_that_were_not_aborted_have_to_be_consumed(entries, entries_after_end, obstacle):
    assert obstacle_in_log(entries, entries_after_end) == obstacle


def test_share_group_position_is_its_first_unfinished_offset():
    finished = [(7, 7), (0, 2), (3, 4)]
    assert [first_unfinished(offset, finished) for offset in (0, 4, 5, 7)] == [5, 5, 5, 8]
