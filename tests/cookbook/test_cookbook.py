"""Recipes for testing an application. They share three brokers, begin with a reset, and never sleep."""

from pathlib import Path

import pytest
from confluent_kafka import KafkaException

from kcli.errors import Failure
from tests.cookbook.application import WAIT_S, Shop, Worker, read

LONG_AGO_MS = 1_000_000_000_000


@pytest.fixture(scope="module")
def shared_cluster(kcli_session_cluster):
    few_partitions = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"}
    with kcli_session_cluster(manifest=Path(__file__).with_name("kafka.yaml"), config=few_partitions) as cluster:
        yield cluster


@pytest.fixture
def cluster(shared_cluster):
    shared_cluster.reset()
    return shared_cluster


# What the producer sends


def test_producer_sends_its_requests_with_acks_all(cluster):
    with cluster.requests("Produce") as requests:
        Shop(cluster).send("payments", "paid")
    assert [(request.client_id, request.fields["acks"]) for request in requests] == [("shop", -1)]


def test_records_that_are_sent_together_share_a_request(cluster):
    shop = Shop(cluster, linger_ms=60_000)
    shop.send("payments", "first, to find the leader")
    with cluster.requests("Produce", topic="payments") as requests:
        shop.send("payments", "a", "b", "c")
    assert len(requests) == 1


# When writing fails


def test_record_is_retried_after_not_enough_replicas_and_written_once(cluster):
    with cluster.fault("Produce", topic="payments", error="NOT_ENOUGH_REPLICAS", times=2):
        Shop(cluster).send("payments", "paid")
    assert read(cluster, "payments") == ["paid"]


def test_the_application_learns_of_a_record_that_cannot_be_written(cluster):
    shop = Shop(cluster)
    with cluster.fault("Produce", error="TOPIC_AUTHORIZATION_FAILED"):
        shop.send("payments", "paid")
    assert (shop.errors, read(cluster, "payments")) == (["TOPIC_AUTHORIZATION_FAILED"], [])


def test_lost_produce_response_causes_a_duplicate_without_idempotence(cluster):
    with cluster.fault("Produce", lose_response=True, times=1):
        Shop(cluster, enable_idempotence=False).send("payments", "paid")
    assert read(cluster, "payments") == ["paid", "paid"]


def test_an_idempotent_producer_makes_no_duplicate(cluster):
    with cluster.fault("Produce", lose_response=True, times=1):
        Shop(cluster, enable_idempotence=True).send("payments", "paid")
    assert read(cluster, "payments") == ["paid"]


def test_a_record_that_has_timed_out_may_have_been_written(cluster):
    shop = Shop(cluster, retries=0)
    with cluster.fault("Produce", error="REQUEST_TIMED_OUT", after_work=True):
        shop.send("payments", "paid")
    assert (shop.errors, read(cluster, "payments")) == (["REQUEST_TIMED_OUT"], ["paid"])


def test_records_keep_their_order_through_retries(cluster):
    payments = [str(number) for number in range(10)]
    with cluster.fault("Produce", error="NOT_ENOUGH_REPLICAS", skip=2, times=1):
        Shop(cluster, enable_idempotence=True, batch_num_messages=1).send("payments", *payments)
    assert read(cluster, "payments") == payments


def test_no_record_is_lost_when_a_broker_crashes(cluster):
    shop = Shop(cluster, enable_idempotence=True)
    with cluster.requests("Produce") as requests:
        shop.send("payments", "before")
    leader = requests[-1].node
    cluster.kill(leader)
    shop.send("payments", "after")
    assert read(cluster, "payments") == ["before", "after"]


# Groups


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_worker_processes_the_records_of_all_partitions(cluster, protocol):
    shop = Shop(cluster)
    shop.send("orders", "book", partition=0)
    shop.send("orders", "lamp", partition=1)
    with Worker(cluster, "orders", group_protocol=protocol).running() as worker:
        cluster.wait_until_consumed("billing")
    assert sorted(worker.processed) == ["book", "lamp"]


def test_two_workers_share_the_partitions(cluster):
    with Worker(cluster, "orders").running() as first, Worker(cluster, "orders").running() as second:
        cluster.wait_for_group("billing", members=2)
        shop = Shop(cluster)
        shop.send("orders", "book", partition=0)
        shop.send("orders", "lamp", partition=1)
        cluster.wait_until_consumed("billing")
    assert sorted([first.processed, second.processed]) == [["book"], ["lamp"]]


def test_a_worker_takes_over_from_one_that_leaves(cluster):
    with Worker(cluster, "orders").running() as staying:
        with Worker(cluster, "orders").running():
            cluster.wait_for_group("billing", members=2)
        cluster.wait_for_group("billing", members=1)
        shop = Shop(cluster)
        shop.send("orders", "book", partition=0)
        shop.send("orders", "lamp", partition=1)
        cluster.wait_until_consumed("billing")
    assert sorted(staying.processed) == ["book", "lamp"]


def test_a_restarted_worker_continues_where_it_has_stopped(cluster):
    shop = Shop(cluster)
    for payment in "first", "second":
        shop.send("payments", payment)
        with Worker(cluster, "payments").running() as worker:
            cluster.wait_until_consumed("billing")
        assert worker.processed == [payment]


def test_a_record_is_processed_again_if_its_commit_has_failed(cluster):
    Shop(cluster).send("payments", "paid")
    crashing = Worker(cluster, "payments")
    with cluster.fault("OffsetCommit", error="GROUP_AUTHORIZATION_FAILED"), pytest.raises(KafkaException):
        crashing.run()
    with Worker(cluster, "payments").running() as restarted:
        cluster.wait_until_consumed("billing")
    assert crashing.processed == restarted.processed == ["paid"]


def test_consumer_processes_records_despite_delayed_fetches(cluster):
    Shop(cluster).send("payments", "paid")
    with cluster.fault("Fetch", client_id="billing", delay=0.1), Worker(cluster, "payments").running() as worker:
        cluster.wait_until_consumed("billing")
    assert worker.processed == ["paid"]


def test_wait_until_consumed_reports_the_unread_partitions_on_timeout(cluster):
    with Worker(cluster, "orders").running():
        cluster.wait_for_group("billing")
        Shop(cluster).send("payments", "paid")
        with pytest.raises(Failure, match=r"payments-0 has unread records \(no committed offset, end offset 1\)"):
            cluster.wait_until_consumed("billing", "payments", timeout=0)


# Transactions


def test_a_worker_does_not_see_an_aborted_transaction(cluster):
    shop = Shop(cluster, transactional_id="shop")
    shop.producer.init_transactions(WAIT_S)
    for payment, end in ("kept", shop.producer.commit_transaction), ("cancelled", shop.producer.abort_transaction):
        shop.producer.begin_transaction()
        shop.send("payments", payment)
        end(WAIT_S)
    with Worker(cluster, "payments", isolation_level="read_committed").running() as worker:
        cluster.wait_until_consumed("billing")
    assert worker.processed == ["kept"]


def test_new_transactional_producer_fences_the_old_instance(cluster):
    old = Shop(cluster, transactional_id="shop")
    old.producer.init_transactions(WAIT_S)
    old.producer.begin_transaction()
    old.send("payments", "of the old instance")
    Shop(cluster, transactional_id="shop").producer.init_transactions(WAIT_S)
    with pytest.raises(KafkaException, match="fenced"):
        old.producer.commit_transaction(WAIT_S)
    assert read(cluster, "payments") == []


# Compaction and retention


def test_consumer_reads_only_the_latest_value_per_key_after_compaction(cluster):
    shop = Shop(cluster)
    shop.send("users", "Ann Old", "Ann New", key="ann")
    shop.send("users", "Bob", key="bob")
    cluster.compact("users")
    assert read(cluster, "users") == ["Ann New", "Bob"]


def test_tombstone_survives_one_compaction_and_is_removed_by_the_next(cluster):
    Shop(cluster).send("users", "Ann", None, key="ann")
    cluster.compact("users")
    assert read(cluster, "users") == [None]
    cluster.compact("users")
    assert read(cluster, "users") == []


def test_consumer_misses_records_that_retention_deleted_while_it_was_down(cluster):
    shop = Shop(cluster)
    shop.send("events", "seen", timestamp=LONG_AGO_MS)
    with Worker(cluster, "events").running():
        cluster.wait_until_consumed("billing")
    shop.send("events", "missed", timestamp=LONG_AGO_MS)
    shop.send("events", "recent")
    cluster.apply_retention("events")
    with Worker(cluster, "events").running() as worker:
        cluster.wait_until_consumed("billing")
    assert worker.processed == ["recent"]
