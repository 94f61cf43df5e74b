import pytest

from tests.campaigns.reassignments.clock import ModelClock
from tests.campaigns.reassignments.cluster import FOLLOWER_RATE, FOLLOWERS
from tests.campaigns.reassignments.shell import Shell
from tests.campaigns.reassignments.stories import MAX_SECONDS, Story


@pytest.fixture
def story(tmp_path):
    return Story(tmp_path)


@pytest.fixture
def ann(story):
    with ModelClock(story.cluster, lambda: story.play(1), round_s=1, deadline_s=MAX_SECONDS).installed():
        yield Shell(story.ann)


@pytest.fixture
def bob(story):
    return Shell(story.bob)


@pytest.fixture
def half_cancellable(story, ann):
    """Return a plan that is moving a-0 and b-0. Only a new replica of b-0 is in sync, so it cannot be cancelled."""
    story.topic("a", (0, 1))
    story.topic("b", (2,))
    topics = {"a": [(1, 3)], "b": [(1, 0)]}
    ann("execute PLAN --throttle 1MB", **topics)
    story.cluster.finish_copy(story.cluster.partition(("b", 0)), 1)
    story.cluster.kill_broker(2)
    return topics


@pytest.fixture
def permanent(story):
    """Give brokers 1 and 3 permanent rates, and return all configs."""
    story.topic("a", (0,), (0,))
    story.cluster.configs["topic", "a"][FOLLOWERS] = "*"
    for broker in "13":
        story.cluster.configs["broker", broker][FOLLOWER_RATE] = "77777777"
    return story.configs()
