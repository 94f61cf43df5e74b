"""The topic of kcli perf max stays within the disks."""

import pytest

from kcli.client.connection import Connection
from kcli.commands.perf.max_rate.topic import SearchTopic
from kcli.errors import Failure
from tests.support.world import Script

GB = 10**9


def search_topic(tmp_path, replicas, free_bytes):
    """The user's topic, on three brokers that each have so much room."""
    script = Script(tmp_path)
    script(f"broker 1 2 3\ntopic t 1:{replicas}:{replicas}")
    script.world.room = {broker: (broker * 100 * GB, free_bytes) for broker in (1, 2, 3)}
    return SearchTopic(script.world, Connection((), {}), print, name="t", partitions=None, replication_factor=None)


@pytest.mark.parametrize(("replicas", "room_bytes"), [("1", 15 * GB), ("123", 5 * GB)])
def test_all_replicas_of_a_step_take_at_most_half_of_the_free_space(tmp_path, replicas, room_bytes):
    assert search_topic(tmp_path, replicas, 10 * GB).room_bytes() == room_bytes


def test_a_step_that_does_not_fit_is_rejected(tmp_path):
    topic = search_topic(tmp_path, "123", 10 * GB)
    with pytest.raises(Failure, match=r"The next step would write 21\.0 GB with all replicas"):
        topic.make_room(7 * GB, on_wait=pytest.fail)
