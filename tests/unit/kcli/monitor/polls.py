"""Polls of simulated clusters, described in the language of tests/support/fake_admin/world.py."""

from kcli.monitor.poller import Poller
from kcli.monitor.rates import compute_state
from kcli.monitor.state import ClusterState, Poll
from tests.support.fake_admin.world import Script


def poll(tmp_path, text: str, clock_ms: int = 0) -> Poll:
    script = Script(tmp_path)
    script(text)
    result = Poller(script.world).poll()
    topics = tuple(topic._replace(id=topic.name) for topic in result.topics)  # the same id in each poll
    return result._replace(topics=topics, clock_ms=clock_ms, at_ms=1_700_010_000_000 + clock_ms)


def state_after(tmp_path, before: str, after: str, passed_ms: int = 10_000) -> ClusterState:
    """The state after two polls."""
    return compute_state(poll(tmp_path, before), poll(tmp_path, after, passed_ms), {})
