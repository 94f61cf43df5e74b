"""kcli perf max does not fill the brokers' disks."""

import pytest

from kcli.client.connection import Connection
from kcli.errors import Failure
from kcli.perf.disk_check import Disk, bytes_until_full
from kcli.perf.max_rate.topic import SearchTopic
from tests.support.fake_admin.world import Script

GB = 10**9


def search_topic(tmp_path, replicas, free_gb, *, name="t", one_machine=False, notice=print):
    """Return a SearchTopic on three brokers with `free_gb` of free space each; topic t has the given replicas."""
    script = Script(tmp_path)
    script(f"broker 1 2 3\ntopic t 1:{replicas}:{replicas}\ntopic perf-max-a558bbe1 1:1:1\ntopic perf-max-mine 1:1:1")
    script.world.room = {broker: (100 * GB, free * GB) for broker, free in enumerate(free_gb, 1)}
    topic = SearchTopic(script.world, Connection((), {}), notice, name=name, partitions=None, replication_factor=None)
    host = "127.0.0.1" if one_machine else "x" * 64  # too long for a host name, so it is not looked up
    topic.brokers = [broker._replace(host=host) for broker in topic.brokers]
    return topic


@pytest.mark.parametrize(
    ("replicas", "free_gb", "room_gb"),
    [("1", (10, 10, 10), 5), ("123", (10, 10, 10), 5), ("123", (90, 2, 90), 1), ("13", (90, 2, 80), 40)],
)
def test_perf_max_step_may_fill_at_most_half_of_the_free_space_of_each_disk(tmp_path, replicas, free_gb, room_gb):
    assert search_topic(tmp_path, replicas, free_gb).room_bytes() == room_gb * GB


def test_disk_budget_of_a_temporary_topic_is_limited_by_the_fullest_disk(tmp_path):
    topic = search_topic(tmp_path, "1", (90, 2, 90), name=None)
    topic.replication_factor = 1
    assert topic.room_bytes() == GB


def test_disk_budget_is_divided_among_replicas_that_share_a_disk(tmp_path):
    assert search_topic(tmp_path, "123", (12, 12, 12), one_machine=True).room_bytes() == 2 * GB


@pytest.mark.parametrize(("replicas", "room"), [((0, 0), 20), ((1, 3), 40), ((0, 3), 900)])
def test_bytes_that_can_be_produced_are_limited_by_the_disk_that_fills_up_first(replicas, room):
    disks = [Disk(10, frozenset({1}), replicas[0], True), Disk(900, frozenset({2}), replicas[1], True)]
    assert bytes_until_full(disks) == room


def test_topics_of_killed_searches_are_listed(tmp_path):
    notices = []
    search_topic(tmp_path, "1", (10, 10, 10), notice=notices.append).report_other_searches()
    (notice,) = notices
    assert notice.startswith("Topic perf-max-a558bbe1 is from another search. If that has ended, delete it with: kcli")


def test_step_that_does_not_fit_on_the_disks_is_rejected(tmp_path):
    topic = search_topic(tmp_path, "123", (10, 10, 10))
    with pytest.raises(Failure, match=r"The next step would write 21\.0 GB with all replicas"):
        topic.make_room(7 * GB, on_wait=pytest.fail)
