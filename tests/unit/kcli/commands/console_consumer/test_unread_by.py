"""What --unread-by reads if a part of the cluster is missing or hidden."""

import pytest

from kcli.client.model import TopicPartition
from kcli.commands.console_consumer.unread_by import HIDDEN_TOPICS, look_up
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from tests.support.fake_admin.world import Script


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script("broker 1\ntopic orders 1:1:1 1:1:1\nlog orders 0 0 9")
    script("group billing Consumer consumer Empty\ncommit billing orders 0 5")
    return script


def test_an_empty_partition_without_an_offset_needs_no_note(script):
    backlog = look_up(script.world, "billing", ["orders"], ())
    assert (backlog.topics, backlog.start.offsets, backlog.opening_lines()) == (("orders",), {("orders", 0): 5}, [])


def test_the_offsets_of_a_deleted_topic_are_ignored(script):
    script("commit billing deleted 0 5")
    assert look_up(script.world, "billing", (), ()).topics == ("orders",)


def test_an_offline_partition_is_an_error_and_keeps_its_offset_for_when_it_returns(script):
    script("topic events -:1:\ncommit billing events 0 3")
    backlog = look_up(script.world, "billing", ["events"], ())
    assert backlog.start.offsets["events", 0] == 3
    assert backlog.opening_lines() == ["Cannot find the backlog in events-0: no leader."]
    assert backlog.outcome({}) == ([], False)


def test_the_backlog_is_complete_if_all_offline_partitions_have_returned(script):
    script("topic events -:1: -:1:\ncommit billing events 0 3\ncommit billing events 1 3")
    backlog = look_up(script.world, "billing", ["events"], ())
    assert backlog.outcome({TopicPartition("events", 0): range(5)}) == (
        ["events-0 became available in the meantime."],
        False,
    )
    assert backlog.outcome({TopicPartition("events", 0): range(5), TopicPartition("events", 1): range(3)})[1]


def test_a_partition_that_returns_without_the_committed_offset_is_still_an_error(script):
    script("topic events -:1:\ncommit billing events 0 3")
    lines, is_complete = look_up(script.world, "billing", (), ()).outcome({TopicPartition("events", 0): range(2)})
    assert ("is beyond the end of events-0" in lines[-1], is_complete) == (True, False)


def test_a_stopped_streams_group_has_the_existing_topics_that_its_topology_reads(script):
    script("topic refunds 1:1:1\ntopic shop-changelog 1:1:1")
    script("streams shop Empty\npart shop 0 orders,refunds,deleted - shop-changelog\ncommit shop orders 0 5")
    assert look_up(script.world, "shop", (), ()).topics == ("orders", "refunds")
    assert look_up(script.world, "shop", ["refunds"], ()).topics == ("refunds",)


def test_a_hidden_topic_in_the_assignment_does_not_hide_the_other_topics(script):
    script(f"refuse {ErrorCode.TOPIC_AUTHORIZATION_FAILED:d} describe_groups")
    backlog = look_up(script.world, "billing", (), ())
    assert (backlog.topics, backlog.start.notes[-1]) == (("orders",), HIDDEN_TOPICS)


def test_an_assignment_that_cannot_be_read_does_not_count_as_empty(script):
    script(f"refuse {ErrorCode.REQUEST_TIMED_OUT:d} describe_groups")
    with pytest.raises(BrokerError):
        look_up(script.world, "billing", (), ())


def test_a_leader_epoch_that_ends_before_the_committed_offset_makes_the_backlog_incomplete(script):
    script("epoch orders 0 4 2\ncommit billing orders 0 5 3")
    backlog = look_up(script.world, "billing", ["orders"], ())
    assert backlog.opening_lines() == [
        "orders-0 has lost its records from offset 2 on, unless a client has committed offset 5 of the group billing "
        "with a wrong leader epoch.\n"
        "To print those that have replaced them: kcli consume orders -p 0 --from-offset 2 --until-offset 5"
    ]
    assert (backlog.start.offsets, backlog.outcome({})) == ({("orders", 0): 5}, ([], False))


@pytest.mark.parametrize("commit", ["2 3", "5 4", "5 77", "5 -1"], ids=["at its end", "present", "foreign", "none"])
def test_other_leader_epochs_show_no_loss(script, commit):
    script(f"epoch orders 0 4 2\ncommit billing orders 0 {commit}")
    backlog = look_up(script.world, "billing", ["orders"], ())
    assert (backlog.opening_lines(), backlog.outcome({})) == ([], ([], True))


@pytest.mark.parametrize(
    ("code", "is_complete"), [(ErrorCode.NOT_LEADER_OR_FOLLOWER, False), (ErrorCode.UNSUPPORTED_VERSION, True)]
)
def test_a_failed_check_of_the_epoch_is_reported_unless_the_broker_has_none(script, code, is_complete):
    script("epoch orders 0 4 2\ncommit billing orders 0 5 3")
    script.world.epoch_end_offsets = lambda epochs: dict.fromkeys(epochs, BrokerError(code))
    backlog = look_up(script.world, "billing", ["orders"], ())
    lines = [line.partition(":")[0] for line in backlog.opening_lines()]
    assert lines == ([] if is_complete else ["Cannot check for lost records in orders-0"])
    assert backlog.outcome({}) == ([], is_complete)
