"""The groups of a topic, with their lag in it."""

import pytest

from kcli.groups.topic_groups import TopicGroup, TopicGroups, topic_groups
from tests.support.fake_admin.world import Script

CLUSTER = """
broker 1
topic orders 1:1:1 1:1:1
topic words 1:1:1
log orders 0 0 20
log orders 1 0 30
log words 0 0 9
group billing Classic consumer Stable range
member billing m-1 orders:0,1
commit billing orders 0 12
commit billing orders 1 30
commit billing words 0 1
"""
BILLING = TopicGroup("billing", has_members=True, lag=8, is_lag_complete=True)


@pytest.fixture
def groups_after(tmp_path):
    def groups_after(*lines):
        script = Script(tmp_path)
        script(CLUSTER.strip() + "".join(f"\n{line}" for line in lines))
        return topic_groups(script.world, script.world.topics["orders"])

    return groups_after


def test_only_the_lag_in_that_topic_counts(groups_after):
    assert groups_after("group audit Classic - Empty", "commit audit words 0 2") == TopicGroups((BILLING,), True)


def test_a_stopped_group_comes_last_and_lacks_the_partitions_without_an_offset(groups_after):
    groups = groups_after("group audit Classic - Empty", "commit audit orders 0 2").groups
    assert groups == (BILLING, TopicGroup("audit", has_members=False, lag=18, is_lag_complete=False))


def test_a_member_that_has_not_committed_consumes_the_topic(groups_after):
    groups = groups_after("group new Consumer consumer Stable", "member new m-2 orders:0,1").groups
    assert groups == (BILLING, TopicGroup("new", has_members=True, lag=None, is_lag_complete=False))


def test_members_that_consume_other_topics_do_not_count(groups_after):
    lines = ("group moved Classic consumer Stable", "member moved m-2 words:0", "commit moved orders 0 20")
    assert not groups_after(*lines).groups[1].has_members


def test_share_groups_are_included(groups_after):
    groups = groups_after("share jobs Stable", "reader jobs m-1 orders:0", "begin jobs orders 0 12 3").groups
    assert groups == (BILLING, TopicGroup("jobs", has_members=True, lag=3, is_lag_complete=True))


def test_a_group_without_a_coordinator_makes_the_result_incomplete(groups_after):
    assert groups_after("group lost Classic consumer Stable", "away lost") == TopicGroups((BILLING,), False)
