"""`kcli reassign stop` when it only has to restore the replica order that an earlier cancellation changed."""

import json
import re

import pytest

from kcli.reassignments.runs import stopping
from tests.campaigns.reassignments.stories import options, plan
from tests.support.fake_admin.world import run


@pytest.fixture
def half_stopped(story):
    """Return the partitions that a stop would list after a move of t-0 from (0, 1) to (1, 2) was canceled to (1, 0)."""
    story.topic("t", (0, 1))
    story.ann.apply(plan(t=[(1, 2)]), options(1))
    story.play(1, story.ann)
    story.ann.interrupt()
    story.cluster.cancel(story.cluster.partition(("t", 0)))
    assert story.replicas("t") == [(1, 0)]
    with story.ann.machine():
        return stopping.half_stopped_partitions(story.ann.admin)


def begin_stop(story, half_stopped):
    with story.ann.machine():
        story.ann.job = stopping.begin_stop(story.ann.admin, [], {}, half_stopped)
    story.ann.run = story.ann.job.run
    return story.ann.job


def test_stop_restores_the_replica_order_after_a_cancellation(story, half_stopped):
    stop = begin_stop(story, half_stopped)
    story.finish(story.ann)
    assert (stop.reordered, story.replicas("t")) == ({("t", 0)}, [(0, 1)])


def test_stop_keeps_a_reassignment_started_elsewhere_during_its_prompt(story, half_stopped):
    story.cluster.reassign(story.cluster.partition(("t", 0)), (1, 3))
    story.requests.clear()
    stop = begin_stop(story, half_stopped)
    story.finish(story.ann)
    assert (stop.reordered, story.sent("alter_partition_reassignments")) == (set(), [])


def test_a_partition_of_a_deleted_topic_is_not_reported_as_restored(story, half_stopped):
    stop = begin_stop(story, half_stopped)
    story.cluster.delete_topic("t")
    story.finish(story.ann)
    assert stop.reordered == set()


def test_cancel_stops_the_history_entry_of_its_plan_even_if_that_is_not_the_newest(story, tmp_path):
    def reassign(*words):
        output, errors, code = run(["reassign", *words], story.ann.admin, tmp_path)
        assert code == 0, errors
        return output

    for topic in ("a", "b"):
        story.topic(topic, (0,))
        partitions = [{"topic": topic, "partition": 0, "replicas": [1]}]
        (tmp_path / f"{topic}.json").write_text(json.dumps({"version": 1, "partitions": partitions}))
        reassign("execute", f"{topic}.json", "--additional")
    reassign("cancel", "a.json")
    history = reassign("history")
    assert dict(re.findall(r"(started|cancelled): ([ab]-0)", history)) == {"cancelled": "a-0", "started": "b-0"}
