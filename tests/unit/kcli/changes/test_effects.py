"""The effects of a change on records, when parts of the cluster cannot be read."""

from contextlib import nullcontext

import pytest

from kcli.changes.effects import plan, render, usage
from kcli.changes.effects.deletion import preview_deletion
from kcli.changes.effects.plan import Defaults, Effect, Losses, RetentionChange, RetentionLimits, TopicLoss
from kcli.changes.effects.record_counts import count_records
from kcli.changes.effects.retention import find_losses
from kcli.changes.optional_reads import may_hide_topics
from kcli.client.model import ConfigResource, TopicPartition
from kcli.client.model.offsets import LogPosition
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_protocol.records.control import EndTxn, batch_of
from kcli_protocol.special_timestamps import EARLIEST, LATEST
from tests.support.fake_admin.world import Script, World
from tests.support.running.terminal import SlowUser

SHORTER = TopicLoss(RetentionChange(RetentionLimits(ms=1000)), expired=5)
COMPACTED = TopicLoss(RetentionChange(starts_compaction=True), records=5)
UNREAD = TopicLoss(RetentionChange(is_unknown=True), records=1)
NOT_LEADER = BrokerError(ErrorCode.NOT_LEADER_OR_FOLLOWER)
KEYED, UNKEYED = (build([Record(0, 5, key, b"v")]) for key in (b"k", None))
MARKER = batch_of([EndTxn(True, 0)], timestamp_ms=0, producer_id=1, producer_epoch=0)


class UnsteadyWorld(World):
    """A cluster in which orders-0 fails the lookup of `failing_time`. `batches` has the data at each offset."""

    failing_time = None
    batches = None

    def list_offsets(self, times):
        failed = [tp for tp, time in times.items() if (*tp, time) == ("orders", 0, self.failing_time)]
        return super().list_offsets(times) | dict.fromkeys(failed, NOT_LEADER)

    def read_records(self, places, *, whole):
        return {(partition, offset): self.batches[offset] for partition, offset in places}


@pytest.fixture
def script(tmp_path):
    script = Script(tmp_path)
    script.world = UnsteadyWorld()
    script("broker 1\ntopic orders 1:1:1 1:1:1\ntopic audit 1:1:1 1:1:1\ntopic empty 1:1:1")
    script("log orders 0 0 10 1000 10\nlog audit 0 2 10 1000 10\nlog audit 1 0 10 5000 10")
    return script


@pytest.mark.parametrize("failing_time", [EARLIEST, LATEST, 1050])
def test_one_failed_lookup_makes_only_the_count_of_its_topic_unknown(script, failing_time):
    script.world.failing_time = failing_time
    assert count_records(script.world, {"orders": 1050, "audit": 1050}) == {"orders": None, "audit": 3}


@pytest.mark.parametrize(
    ("data", "failing_time", "effect"),
    [
        (KEYED + MARKER, None, Effect.SOME),
        (UNKEYED + MARKER, None, Effect.NONE),
        (NOT_LEADER, None, Effect.UNKNOWN),
        (UNKEYED, EARLIEST, Effect.UNKNOWN),
        (UNKEYED, LATEST, Effect.UNKNOWN),
    ],
    ids=["keys", "only the marker has a key", "no records", "no start", "no end"],
)
def test_the_last_two_offsets_show_whether_a_topic_has_keys(script, data, failing_time, effect):
    world = script.world
    world.failing_time = failing_time
    world.batches = {8: data}
    assert usage.effects_on_keys(world, [world.topics["orders"]]) == {"orders": effect}


def test_the_warning_about_keys_tells_known_from_possible_keys():
    assert render.moved_keys({"a": Effect.SOME, "b": Effect.UNKNOWN, "c": Effect.NONE}) == [
        "Warning: the records in a have keys; "
        f"the records in b could not be read, and may have keys. {render.MOVED_KEYS}"
    ]


def test_an_unreadable_group_may_be_a_consumer(script):
    script("group g Consumer consumer Empty\naway g")
    assert usage.consumer_lines(script.world, ["orders"]) == [
        "Groups that this user cannot see may consume these records."
    ]


def test_an_empty_topic_is_not_deleted_if_it_cannot_be_counted_after_the_prompt(script, monkeypatch):
    monkeypatch.setattr("sys.stdin", SlowUser("y\n", lambda: script("refuse 7 list_offsets")))
    assert "Topic 'empty' may have received records" in script("kcli topics delete 'emp.*'")
    assert "empty" in script.world.topics


@pytest.mark.parametrize(
    ("new", "change"),
    [
        ({"retention.ms": "1000"}, SHORTER.change),
        ({"retention.ms": None}, UNREAD.change),
        ({"cleanup.policy": "delete"}, UNREAD.change),
        ({"cleanup.policy": "compact"}, COMPACTED.change),
    ],
)
def test_a_topic_with_unreadable_configs_is_assumed_to_keep_all_records(new, change):
    assert plan.change_of_unread_topic(new) == change


def test_a_missing_topic_loses_nothing_and_needs_no_defaults(script):
    topic = ConfigResource("topic", "missing")
    assert find_losses(script.world, {topic: {"retention.ms": "1"}}) == {topic: Losses()}
    assert script.world.requests == ["describe_configs"]


@pytest.mark.parametrize("method", ["describe_cluster", "describe_topics"])
def test_a_lower_default_has_an_unknown_effect_if_the_cluster_cannot_be_listed(script, method):
    script(f"set 1 log.retention.ms=9000\nrefuse 29 {method}")
    broker = ConfigResource("broker", "1")
    assert find_losses(script.world, {broker: {"log.retention.ms": "1"}})[broker].has_unseen_topics


def test_a_broker_that_cannot_be_read_is_assumed_to_take_a_new_default(script):
    script("set 1 log.retention.ms=1\nrefuse 29 describe_configs")
    broker = ConfigResource("broker", "1")
    assert find_losses(script.world, {broker: {"log.retention.ms": "1"}})[broker].affected_topics == ["audit", "orders"]


@pytest.mark.parametrize(
    ("new", "may_lose"),
    [({"retention.ms": 4}, True), ({"retention.ms": 5}, False), ({"cleanup.policy": "delete"}, True)],
)
def test_which_defaults_may_lose_records(new, may_lose):
    before = {"cleanup.policy": "compact", "retention.ms": 5}
    assert Defaults(before, before | new, frozenset(new)).may_lose_records is may_lose


@pytest.mark.parametrize(
    ("loss", "count"),
    [
        (SHORTER, 5),
        (COMPACTED, None),
        (UNREAD, None),
        (UNREAD._replace(records=0), 0),
        (TopicLoss(RetentionChange(RetentionLimits(1000, 9)), expired=5), None),
    ],
)
def test_only_a_loss_by_age_can_be_counted(loss, count):
    assert loss.lost_records == count


@pytest.mark.parametrize("loss", [COMPACTED, UNREAD])
@pytest.mark.parametrize(("records", "counts"), [(0, []), (2, [" The total is now 2 records."]), (None, [""])])
def test_the_preview_counts_the_records_at_risk_if_it_can(loss, records, counts):
    lines = render.retention_lines(Losses({"a": loss._replace(records=records)}))
    assert [line.partition(".")[2] for line in lines] == counts


@pytest.mark.parametrize(
    ("shown", "actual", "exceeds"),
    [
        (Losses({"a": SHORTER}), Losses({"a": SHORTER._replace(expired=6)}), False),
        (Losses({"a": SHORTER}), Losses({"a": COMPACTED}), True),
        (Losses({"a": SHORTER}), Losses({"b": SHORTER}), True),
        (Losses({"a": SHORTER}), Losses(has_unseen_topics=True), True),
        (Losses({"a": UNREAD}), Losses({"a": COMPACTED}), False),
        (Losses(has_unseen_topics=True), Losses({"a": SHORTER}), False),
    ],
)
def test_a_confirmation_covers_only_the_losses_that_were_shown(shown, actual, exceeds):
    assert actual.exceeds(shown) is exceeds


def test_only_a_preview_gives_up_on_a_response_that_is_still_arriving(script):
    def within(timeout_ms, *, limits_calls=False):
        if limits_calls:
            raise BrokerError(ErrorCode.REQUEST_TIMED_OUT)
        return nullcontext()

    script.world.within = within
    assert count_records(script.world, {"empty": LATEST}) == {"empty": None}
    assert not may_hide_topics(script.world)
    assert script("kcli topics create new\nkcli topics undo") == "Created topic new.\nDeleted topic new."


@pytest.fixture
def hidden_records(script):
    """The leader of a new topic reports no records, but broker 2 has some."""
    script("broker 2\nkcli topics create new --replica-assignment 1:2")
    script.world.replica_ends[2, TopicPartition("new", 0)] = 500
    return script


def test_undo_keeps_a_topic_whose_follower_has_a_longer_log(hidden_records):
    assert "Topic new may have records, so undo does not delete it" in hidden_records("kcli topics undo")
    assert "new" in hidden_records.world.topics


def test_the_preview_of_a_deletion_does_not_call_a_topic_with_a_longer_replica_empty(hidden_records):
    preview = preview_deletion(hidden_records.world, ["empty", "new"])
    assert (preview.lines, preview.empty_topics) == (["The number of records in new is unknown."], ["empty"])


def test_undo_keeps_a_topic_whose_in_sync_replica_is_silent_and_names_the_deletion(hidden_records):
    hidden_records.world.mute.add(2)
    assert count_records(hidden_records.world, {"new": LATEST}) == {"new": None}
    refusal = hidden_records("kcli topics undo --yes")
    assert ("Topic new may have records" in refusal, "kcli topics delete new" in refusal) == (True, True)
    assert "new" in hidden_records.world.topics
    hidden_records("kcli topics delete new")
    assert "new" not in hidden_records.world.topics


@pytest.mark.parametrize(
    ("code", "count"),
    [
        (ErrorCode.KAFKA_STORAGE_ERROR, None),
        (ErrorCode.NOT_LEADER_OR_FOLLOWER, 0),
        (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 0),
    ],
)
def test_only_an_unreadable_log_makes_a_responding_follower_doubtful(hidden_records, code, count):
    partition = TopicPartition("new", 0)
    responses = {1: {partition: LogPosition(0)}, 2: {partition: BrokerError(code)}}
    hidden_records.world.log_end_offsets = lambda replicas: responses
    assert count_records(hidden_records.world, {"new": LATEST}) == {"new": count}


@pytest.mark.parametrize(("is_preview", "wait_ms"), [(True, 2_000), (False, 10_000)])
def test_only_a_preview_gives_up_on_a_slow_follower(script, is_preview, wait_ms):
    waits_ms = []
    script.world.within = lambda timeout_ms, limits_calls=False: nullcontext(waits_ms.append(timeout_ms))
    assert count_records(script.world, {"empty": LATEST}, is_preview=is_preview) == {"empty": 0}
    assert waits_ms[-1] == wait_ms


def test_a_silent_replica_outside_the_isr_is_ignored(hidden_records):
    hidden_records("topic new 1:12:1")
    hidden_records.world.mute.add(2)
    assert count_records(hidden_records.world, {"new": LATEST}) == {"new": 0}
