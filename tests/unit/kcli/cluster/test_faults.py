"""The fault rules that users specify: their spellings, their validation, and their files."""

import asyncio
import json
import re

import pytest
from confluent_kafka import KafkaError

from kcli.cluster import fault_plan, faults
from kcli.cluster.fault_text import rule_text, untrue_error_notice
from kcli.cluster.local_cluster import LocalCluster
from kcli.errors import Failure
from kcli_protocol.errors import ErrorCode


@pytest.fixture
def cluster(tmp_path):
    return LocalCluster(str(tmp_path))


@pytest.mark.parametrize(
    "typed", ["OffsetCommit", "offset-commit", "OFFSET_COMMIT", "OffsetCommitRequest", " offsetcommit"]
)
def test_fault_rule_accepts_several_spellings_of_an_api_name(typed) -> None:
    assert fault_plan.request_name(typed) == "OffsetCommit"


@pytest.mark.parametrize(
    "typed", ["not-leader-or-follower", "NOT_LEADER_FOR_PARTITION", "NotLeaderOrFollowerException", 6, "6"]
)
def test_fault_rule_accepts_several_spellings_of_an_error_code(typed) -> None:
    assert fault_plan.error_name(typed) == "NOT_LEADER_OR_FOLLOWER"


def test_each_error_can_be_given_by_its_name_in_librdkafka() -> None:
    numbers = {name: getattr(KafkaError, name) for name in dir(KafkaError) if name.isupper() and name[0] != "_"}
    del numbers["NO_ERROR"]
    assert {name: ErrorCode[fault_plan.error_name(name)] for name in numbers} == numbers


@pytest.mark.parametrize(
    ("request_name", "options", "lines"),
    [
        ("Prodcue", {"delay": 1}, "Unknown request 'Prodcue'. Did you mean Produce?"),
        ("BrokerHeartbeat", {"delay": 1}, "BrokerHeartbeat requests are only sent between nodes"),
        ("Produce", {"error": "NOT_ENOUGH_REPLICA"}, "Did you mean NOT_ENOUGH_REPLICAS?"),
        ("Produce", {"error": True}, "Unknown error 'True'."),
        ("Produce", {"error": "NONE"}, "Unknown error 'NONE'."),
        (
            "Fetch",
            {"group": "g", "delay": 1},
            "Fetch requests have no group. Select them by topic, partition, client id or node.",
        ),
        ("Metadata", {"partition": 0, "delay": 1}, "Metadata requests have no partition."),
        ("Produce", {"topic": "", "delay": 1}, "The topic is empty."),
        ("Produce", {"partition": "0", "delay": 1}, "The partition must be an integer"),
        ("Produce", {"node": 4, "delay": 1}, "The cluster has no broker 4"),
        ("Fetch", {"client_id": "broker-1-fetcher-0", "delay": 1}, "is reserved for the cluster's own requests"),
        ("Produce", {}, "The fault has no effect."),
        ("Produce", {"after_work": True, "delay": 1}, "The after-work option requires an error."),
        (
            "Produce",
            {"error": 6, "lose_response": True},
            "only one of these effects: an error, a closed connection, a lost response",
        ),
        ("Produce", {"throttle": 1, "lose_response": True}, "A throttle time requires a response"),
        ("SaslHandshake", {"throttle": 1}, "The response to SaslHandshake has no throttle time."),
        ("Produce", {"delay": float("nan")}, "The delay must be between 0.001 and 3600 seconds, not nan."),
        ("Produce", {"delay": "2s"}, "The delay must be between 0.001 and 3600 seconds, not '2s'."),
        ("Produce", {"delay": 1, "times": 0}, "The number of times must be an integer from 1 to 1000000, not 0."),
        ("Produce", {"delay": 1, "probability": 10}, "Write 10% as 0.1."),
        ("Produce", {"delay": 1, "seed": 7}, "A seed requires a probability"),
        ("Produce", {"random": True, "delay": 1}, "Random faults choose their own effects."),
        (
            "Produce",
            {"corrupt": True},
            "This effect does not apply to Produce requests: corrupt batch. It applies to: Fetch, ShareFetch.",
        ),
        ("Fetch", {"corrupt": True, "truncate": True}, "can only be combined with a delay"),
        ((), {"stale": True, "group": "g"}, "Metadata requests have no group."),
        ("Produce", {"for_real": True, "delay": 1}, "The for-real option requires an error."),
        ("Produce", {"for_real": True, "error": "NOT_ENOUGH_REPLICAS"}, "does not support NOT_ENOUGH_REPLICAS."),
        ("Produce", {"for_real": True, "error": "UNKNOWN_MEMBER_ID"}, "does not apply to Produce requests"),
        (
            "EndTxn",
            {"for_real": True, "error": "PRODUCER_FENCED", "after_work": True},
            "processing the request would fail",
        ),
        ("CreateTopics", {"random": True}, "There are no random faults for CreateTopics requests."),
        ("SchemaRegistry", {"delay": 1}, "The cluster has no schema registry."),
        ("SchemaRegistry", {"delay": 1, "topic": "orders"}, "SchemaRegistry requests have no topic."),
        ("SchemaRegistry", {"delay": 1, "client_id": "shop"}, "SchemaRegistry requests have no client id."),
        (["Produce", "schema-registry"], {"delay": 1}, "SchemaRegistry cannot be combined with Kafka requests."),
    ],
)
def test_invalid_fault_rule_is_rejected(cluster, request_name, options, lines) -> None:
    with pytest.raises(Failure) as rejection:
        faults.Fault(cluster, request_name, **options)
    assert lines in " ".join(rejection.value.lines)
    assert faults.list_rules(cluster) == []


def test_a_mistyped_argument_is_a_type_error(cluster) -> None:
    with pytest.raises(TypeError, match=r"Unknown argument 'lost_response'\. Did you mean lose_response"):
        faults.Fault(cluster, "Produce", lost_response=True)


def test_fault_context_manager_raises_on_exit_if_the_fault_never_fired(cluster) -> None:
    message = "The fault never fired: lost response for Produce, topic orders (once)."
    with (
        pytest.raises(AssertionError, match=re.escape(message)),
        faults.Fault(cluster, "Produce", topic="orders", lose_response=True, times=1),
    ):
        assert len(faults.list_rules(cluster)) == 1
    with pytest.raises(KeyError), faults.Fault(cluster, "Produce", delay=1):
        raise KeyError
    assert faults.list_rules(cluster) == []


def test_removing_a_fault_rule_keeps_the_other_rules_and_does_not_free_its_id(cluster) -> None:
    first = faults.Fault(cluster, "Produce", delay=0.5, error=7, after_work=True, skip=2, times=3)
    second = faults.Fault(cluster, (), random=True, seed=7)
    second.clear()
    faults.Fault(cluster, ["Fetch", "ListOffsets"], client_id="a\nb", throttle=2, probability=0.5, seed=1)
    assert [(counted.rule.id, rule_text(counted.rule)) for counted in faults.list_rules(cluster)] == [
        (first.rule.id, "delay of 0.5 s, REQUEST_TIMED_OUT after the work for Produce (after 2 requests, 3 times)"),
        (3, "throttle time of 2 s for Fetch or ListOffsets, client id a\\nb (probability 0.5, seed 1)"),
    ]


def test_corrupt_fault_rules_file_is_reported_and_can_be_cleared(cluster, tmp_path) -> None:
    faults.Fault(cluster, "Produce", delay=1)
    (tmp_path / "faults" / "rules.json").write_text("{")
    with pytest.raises(Failure, match=r"rules\.json is corrupt"):
        faults.list_rules(cluster)
    assert faults.remove_rules(cluster) == faults.list_rules(cluster) == []


def test_fire_counts_are_kept_only_for_the_most_recently_removed_fault_rules(cluster, tmp_path) -> None:
    faults.Fault(cluster, "Produce", delay=1)
    (tmp_path / "faults" / "rules.json").write_text('{"last_id": 101, "rules": []}')
    for name in ("1.fired", "2.fired", "2.times"):
        (tmp_path / "faults" / name).touch()
    faults.remove_rules(cluster)
    assert sorted(path.name for path in (tmp_path / "faults").iterdir()) == ["2.fired", "rules.json"]


# As release 0.4.0 has written it.
STORED_RULE = {
    "selector": {
        "requests": ["Produce"], "topic": "orders", "partition": None, "group": None, "transactional_id": None,
        "client_id": None, "node": None,
    },
    "effect": {
        "error": "NOT_ENOUGH_REPLICAS", "after_work": False, "close_connection": False, "lose_response": False,
        "delay_ms": 500, "throttle_ms": 0,
    },
    "random": False, "times": 3, "skip": 0, "probability": 1.0, "seed": 0, "id": 2,
}  # fmt: skip


def store(tmp_path, rule, last_id=2):
    (tmp_path / "faults").mkdir()
    (tmp_path / "faults/rules.json").write_text(json.dumps({"last_id": last_id, "rules": [rule]}))


def test_fault_rules_file_stays_compatible_with_the_previous_release(cluster, tmp_path) -> None:
    store(tmp_path, STORED_RULE)
    faults.Fault(cluster, "Fetch", delay=1)
    assert [rule_text(rule) for rule, _ in faults.list_rules(cluster)] == [
        "delay of 0.5 s, NOT_ENOUGH_REPLICAS for Produce, topic orders (3 times)",
        "delay of 1 s for Fetch (always)",
    ]
    for rule in json.loads((tmp_path / "faults/rules.json").read_text())["rules"]:
        assert rule.keys() <= STORED_RULE.keys()
        assert rule["effect"].keys() <= STORED_RULE["effect"].keys()


@pytest.mark.parametrize(
    "change",
    [
        {"times": "x"},
        {"skip": None},
        {"id": -1},
        {"probability": float("nan")},
        {"effect": {"error": "OOPS"}},
        {"effect": {"delay_ms": 10**400}},
        {"effect": {"corrupt": True}},
        {"effect": {"error": "CORRUPT_MESSAGE", "for_real": True}},
        {"effect": []},
        {"selector": {"requests": [["Produce"]]}},
        {"selector": {"requests": [], "topic": 7}},
    ],
    ids=lambda change: str(change)[:40],
)
def test_stored_rule_with_an_invalid_value_is_reported_as_corrupt(cluster, tmp_path, change) -> None:
    store(tmp_path, STORED_RULE | change)
    with pytest.raises(Failure, match="is corrupt"):
        faults.list_rules(cluster)
    assert faults.remove_rules(cluster) == faults.list_rules(cluster) == []


def test_injected_unknown_member_id_warns_that_the_member_is_not_really_removed(cluster) -> None:
    def notice(**options):
        return untrue_error_notice(faults.Fault(cluster, "Heartbeat", **options).rule, "--for-real")

    assert notice(error="UNKNOWN_MEMBER_ID") == (
        "Fault 1 only returns UNKNOWN_MEMBER_ID without causing its condition: the member stays in its group."
        " To cause the condition as well, add --for-real."
    )
    assert notice(error="UNKNOWN_MEMBER_ID", for_real=True) is notice(error="REQUEST_TIMED_OUT") is None


def test_waiting_for_a_fault_fails_if_it_cannot_fire_and_warns_if_it_blocks_asyncio(cluster, capsys) -> None:
    fault = faults.Fault(cluster, "EndTxn", hold=True, times=1)
    with pytest.raises(Failure, match="at most 1 time"):
        fault.wait(2)
    with pytest.raises(Failure, match=r"^Fault 1 has not fired after 0 s: hold for EndTxn \(once\) has fired 0 times"):
        fault.wait(timeout=0)

    async def wait():
        fault.wait(timeout=0.05)

    with pytest.raises(Failure, match=r"await asyncio\.to_thread"):
        asyncio.run(wait())
    assert capsys.readouterr().err.count("blocks the running event loop") == 1
