"""kcli dead-letters with a real broker: what a replay sends and skips, and what a second run does."""

import json
import random

import confluent_kafka
import pytest

from kcli.client.connection import Connection
from kcli.records.ranges.source import RangeSource
from tests.support import ROOT
from tests.support.project.schemas import validate
from tests.support.servers.nodes import HOST, OPEN_WITH_ACLS
from tests.support.workloads.clients import consume, create_topic, librdkafka_admin, produce
from tests.support.workloads.keyed_application import KeyedApplication

SCHEMA = json.loads((ROOT / "schemas/output/dead-letters.schema.json").read_text())
NOISE = random.Random(0).randbytes(2000)


@pytest.fixture
def kcli(calls, broker, tmp_path):
    def call(line: str, exit_code: int = 0) -> dict:
        result = calls.kcli(
            [*line.split(), "--bootstrap-server", broker.bootstrap, "--output", "json"],
            b"",
            tmp_path,
            environment={"XDG_STATE_HOME": str(tmp_path)},
        )
        assert result.returncode == exit_code, result.stderr
        data = json.loads(result.stdout)
        if line.startswith("dead-letters"):
            validate(data, SCHEMA)
        return data

    return call


def failed_in(origin: str, exception: str = "Timeout", **more: str) -> list[tuple[str, str]]:
    facts = {"topic": origin, "partition": "0", "exception.class.name": exception, **more}
    return [(f"__connect.errors.{name}", value) for name, value in facts.items()]


def values(broker, topic: str) -> list[bytes | None]:
    return [record.value for record in consume(broker.bootstrap, topic)]


def test_repeated_replays_send_each_dead_letter_once_even_if_their_filters_differ(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, dlq, [b"a"], headers=failed_in(origin, "Invalid"))
    produce(broker.bootstrap, dlq, [b"b", b"c"], headers=failed_in(origin))
    assert kcli(f"dead-letters replay {dlq} --dry-run")["replayed"] == [{"origin": origin, "count": 3}]
    assert kcli(f"dead-letters replay {dlq} --reason timeout --max 1")["more"]
    assert [(group["count"], group["replayed"]) for group in kcli(f"dead-letters {dlq}")["groups"]] == [(2, 1), (1, 0)]
    assert kcli(f"dead-letters replay {dlq}")["replayedBefore"] == 1
    kcli(f"dead-letters replay {dlq} --reason invalid --again")
    assert values(broker, origin) == [b"b", b"a", b"c", b"a"]


def test_unreplayable_dead_letters_are_listed_and_the_others_are_sent(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, origin, [b"original"], key=b"k")
    for value, headers in (
        (None, failed_in(origin, offset="0")),
        (None, failed_in(origin, offset="99")),
        (b"a", []),
        (b"b", failed_in(f"{origin}-missing")),
        (b"c", failed_in(dlq)),
        (b"d", [*failed_in(origin), ("kcli.replay.attempts", "3")]),
    ):
        produce(broker.bootstrap, dlq, [value], headers=headers)
    left = kcli(f"dead-letters replay {dlq}", exit_code=1)["left"]
    reasons = ["no-original", "no-origin", "bad-origin", "bad-origin", "max-attempts"]
    assert [(entry["letters"][0]["offset"], entry["reason"]) for entry in left] == list(enumerate(reasons, start=1))
    assert values(broker, origin) == [b"original", b"original"]


def reasons(data: dict) -> dict[int, str]:
    return {record["offset"]: entry["reason"] for entry in data["left"] for record in entry["letters"]}


def test_too_large_dead_letter_is_skipped_until_the_origin_accepts_it(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap, max_message_bytes="1000"), create_topic(broker.bootstrap)
    produce(broker.bootstrap, dlq, [b"a", NOISE, bytes(50_000), b"d"], headers=failed_in(origin))
    for dry_run in ("--dry-run", ""):
        assert reasons(kcli(f"dead-letters replay {dlq} {dry_run}", exit_code=1)) == {1: "refused"}
    kcli(f"configs --alter --topic {origin} --add-config max.message.bytes=9000")
    assert kcli(f"dead-letters replay {dlq}")["replayedBefore"] == 3
    assert values(broker, origin) == [b"a", bytes(50_000), b"d", NOISE]


def test_replay_after_a_kill_sends_only_the_missing_records(broker, kcli, tmp_path) -> None:
    origin, dlq = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, dlq, [b"a", b"b", b"c"], headers=failed_in(origin))
    kcli(f"dead-letters replay {dlq} --max 2")
    with RangeSource(Connection(((HOST, broker.port),), {}), committed=False) as source:
        (batch,) = source.read(source.resolve(source.partitions([origin])))
    # This is the journal of a run that was killed when two of its three records had arrived.
    start = [batch.head.producer_id, batch.head.producer_epoch, 0, 0]
    pending = [{"topic": origin, "partition": 0, "start": start, "letters": [[0, 0], [0, 1], [0, 2]]}]
    (journal,) = tmp_path.rglob("dead-letters/*.json")
    journal.write_text(json.dumps(json.loads(journal.read_text()) | {"replayed": [], "pending": pending}))
    assert kcli(f"dead-letters replay {dlq}")["replayedBefore"] == 2
    assert values(broker, origin) == [b"a", b"b", b"c"]


def test_replay_to_a_compacted_topic_skips_keys_with_newer_values_by_default(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap, cleanup_policy="compact"), create_topic(broker.bootstrap)
    for offset, key in enumerate((b"changed", b"deleted", b"same")):
        produce(broker.bootstrap, origin, [b"old"], key=key)
        produce(broker.bootstrap, dlq, [b"old"], key=key, headers=failed_in(origin, offset=str(offset)))
    produce(broker.bootstrap, dlq, [b"no key"], headers=failed_in(origin))
    produce(broker.bootstrap, origin, [b"new"], key=b"changed")
    produce(broker.bootstrap, origin, [None], key=b"deleted")
    left = reasons(kcli(f"dead-letters replay {dlq}", exit_code=1))
    assert left == {0: "superseded", 1: "superseded", 3: "refused"}
    kcli(f"dead-letters replay {dlq} --letter 0/1 --overwrite")
    assert [record.key for record in consume(broker.bootstrap, origin)[5:]] == [b"same", b"deleted"]


def test_replay_with_only_write_permission_reports_broker_rejections(calls, broker_kind, tmp_path) -> None:
    configs = OPEN_WITH_ACLS | {"super.users": "User:other", "allow.everyone.if.no.acl.found": "true"}
    with broker_kind(tmp_path / "broker", configs) as broker:

        def call(line: str):
            return calls.kcli([*line.split(), "--bootstrap-server", broker.bootstrap], b"", tmp_path)

        create_topic(broker.bootstrap, "orders", max_message_bytes="1000", cleanup_policy="compact")
        for topic in ("closed", "letters"):
            create_topic(broker.bootstrap, topic)
        produce(broker.bootstrap, "letters", [b"a"], key=b"k", headers=failed_in("closed"))
        produce(broker.bootstrap, "letters", [b"b", NOISE, bytes(50_000)], key=b"k", headers=failed_in("orders"))
        produce(broker.bootstrap, "letters", [b"no key"], headers=failed_in("orders"))
        produce(broker.bootstrap, "letters", [b"c"], key=b"k", headers=failed_in("orders"))
        grant = "acls --add --allow-principal User:ANONYMOUS --operation"
        call(f"{grant} Describe --topic closed")
        call(f"{grant} Write --topic orders")
        result = call("dead-letters replay letters --output json")
        assert (result.returncode, reasons(json.loads(result.stdout))) == (1, dict.fromkeys((0, 2, 4), "refused"))
        # Now that the origin has records, which cannot be read, every key may have a newer value.
        unchecked = call("dead-letters replay letters --letter 0/5 --again")
        assert (unchecked.returncode, unchecked.stdout) == (1, b"Replayed no records.\n")
        assert b"no DescribeConfigs permission to see whether orders is compacted" in unchecked.stderr
        assert call("dead-letters replay letters --letter 0/5 --again --overwrite").returncode == 0
        call(f"{grant} Read --topic orders")
        assert values(broker, "orders") == [b"b", bytes(50_000), b"c", b"c"]
        # With Read, only the keys with later records are left.
        again = json.loads(call("dead-letters replay letters --letter 0/1 --letter 0/5 --again --json").stdout)
        assert (reasons(again), again["replayed"]) == ({1: "superseded"}, [{"origin": "orders", "count": 1}])


def test_dead_letters_can_be_selected_by_offset_key_or_text(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, dlq, [b"a", b"b", b"c", b"needle"], headers=failed_in(origin))
    produce(broker.bootstrap, dlq, [b"e"], key=b"ann", headers=failed_in(origin))
    kcli(f"dead-letters replay {dlq} --letter 0/2 --letter 0/0")
    kcli(f"dead-letters {dlq} replay --key ann")
    kcli(f"dead-letters replay {dlq} --grep needle")
    assert values(broker, origin) == [b"a", b"c", b"e", b"needle"]


def spring(origin: str, offset: int) -> list[tuple[str, bytes]]:
    facts = {"topic": origin.encode(), "partition": bytes(4), "offset": offset.to_bytes(8)}
    return [(f"kafka_dlt-original-{name}", value) for name, value in facts.items()]


def records_of(**values_by_key: str) -> list[dict]:
    return [{"key": key, "value": value} for key, value in values_by_key.items()]


def test_replay_counts_committed_and_open_updates_but_no_aborted_ones(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap, cleanup_policy="compact"), create_topic(broker.bootstrap)
    application = KeyedApplication(broker.bootstrap, origin)
    application.send(records_of(same="1", updated="1", pending="1", behind="1") + records_of(updated="2"), "commit")
    application.send(records_of(same="2", updated="1", aborted="1", unplaced="1"), "abort")
    producer = confluent_kafka.Producer({"bootstrap.servers": broker.bootstrap, "transactional.id": dlq})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(origin, "2", key="pending")
    producer.flush(30)
    application.send(records_of(behind="2"))
    offsets = {"same": 0, "updated": 1, "pending": 2, "behind": 3, "aborted": 8}
    dead_letters = [{"key": key, "value": "1", "headers": spring(origin, offset)} for key, offset in offsets.items()]
    dead_letters.append({"key": "unplaced", "value": "1", "headers": {"source": origin}})
    KeyedApplication(broker.bootstrap, dlq).send(dead_letters)
    left = reasons(kcli(f"dead-letters replay {dlq} --origin-header source"))
    producer.commit_transaction(30)
    assert left == dict.fromkeys((1, 2, 3), "superseded")
    assert [record.key() for record in application.records() if record.headers()] == [b"same", b"aborted", b"unplaced"]


def test_a_gap_counts_only_in_the_partition_to_which_the_key_is_produced(broker, kcli) -> None:
    """The dead letters have no partition. With two partitions, Java's hash sends "a" to 0, and "d" to 1."""
    origin, dlq = create_topic(broker.bootstrap, cleanup_policy="compact,delete"), create_topic(broker.bootstrap)
    application = KeyedApplication(broker.bootstrap, origin)
    application.put([b"a", b"d"], b"1")
    application.grow(2)
    application.put([b"d"], None)
    application.put([b"key-%d" % number for number in range(20)], b"1")
    admin = librdkafka_admin(broker.bootstrap)
    for deletion in admin.delete_records([confluent_kafka.TopicPartition(origin, 1, 1)]).values():
        deletion.result(30)
    KeyedApplication(broker.bootstrap, dlq).put([b"a", b"d"], b"1", headers={"source": origin})
    assert reasons(kcli(f"dead-letters replay {dlq} --origin-header source", exit_code=1)) == {1: "superseded"}


def test_without_a_partition_header_a_key_follows_the_hash_of_its_producers(broker, kcli) -> None:
    origin, dlq = create_topic(broker.bootstrap, partitions=4), create_topic(broker.bootstrap)
    keys = [b"key-%d" % number for number in range(40)]
    application = KeyedApplication(broker.bootstrap, origin, "consistent_random")
    application.put(keys, b"1")
    KeyedApplication(broker.bootstrap, dlq).put(keys, b"1", headers={"source": origin})
    assert kcli(f"dead-letters replay {dlq} --origin-header source")["replayed"] == [{"origin": origin, "count": 40}]
    assert application.wrong_keys_after_changes(keys, b"1") == set()


def test_replay_does_not_follow_inherited_headers(broker, kcli) -> None:
    orders, dlq = create_topic(broker.bootstrap), create_topic(broker.bootstrap)
    produce(broker.bootstrap, orders, [b"order"], key=b"order-1")
    KeyedApplication(broker.bootstrap, dlq).send(
        {"key": key, "value": value, "headers": spring(orders, offset) + spring(last_origin, 0)}
        for key, value, offset, last_origin in (
            ("invoice-9", "order", 0, f"{orders}-invoiced"),
            ("order-1", "invoice", 0, "invoices"),
            ("order-2", "deleted", 7, "invoices"),
            ("order-1", "serialized again", 0, f"{orders}-retry-0"),
            ("order-1", "order", 0, "shared"),
        )
    )
    assert reasons(kcli(f"dead-letters replay {dlq}", exit_code=1)) == dict.fromkeys((0, 1, 2), "bad-origin")
    assert values(broker, orders)[1:] == [b"serialized again", b"order"]
    kcli(f"dead-letters replay {dlq} --overwrite")
    assert values(broker, orders)[3:] == [b"order", b"invoice", b"deleted"]
