"""What fault rules do to the requests of a connection, on a whole node in virtual time."""

import asyncio
from contextlib import closing
from dataclasses import replace

import pytest

from kcli.cluster.faults import Fault, remove_rules
from kcli.cluster.local_cluster import LocalCluster
from kcli_protocol import api
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.api_versions import ApiVersionsRequest
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from kcli_protocol.messages.describe_groups import DescribeGroupsRequest
from kcli_protocol.messages.list_groups import ListGroupsRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_protocol.messages.sasl_authenticate import SaslAuthenticateRequest
from kcli_protocol.messages.sasl_handshake import SaslHandshakeRequest
from kcli_protocol.messages.share_fetch import AcknowledgementBatch, FetchPartition, FetchTopic, ShareFetchRequest
from kcli_protocol.messages.share_group_heartbeat import ShareGroupHeartbeatRequest
from kcli_protocol.records import batch
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.interception.descriptions import describe_errors
from kcli_server.interception.selector import CLIENT_APIS
from kcli_server.local_control.interceptor import Interceptor
from tests.sim.client import Broken, Connection
from tests.sim.doors import BIRTH_MS
from tests.sim.one_partition import Three
from tests.support.apache_kafka.error_places import (
    ONLY_IN_KCLI,
    error_places,
    kafka_places,
    two_element_request,
    versions,
)
from tests.support.server_parts import sasl_node
from tests.support.server_parts.intercepted_node import InterceptedNode
from tests.support.workloads.raw_client import KEYS

REJECTED = "NOT_ENOUGH_REPLICAS"
ACCEPT = 1


async def errors(world, request, version=None):
    """Send a request, and return the errors of its response, each with the resources that it applies to."""
    key = KEYS[type(request).__module__.rpartition(".")[2]]
    struct = api.response_struct(key, api.served_versions(key)[1] if version is None else version)
    return describe_errors(struct, await world.send(request, version), world.node.broker.image.topic_names)


async def failures(world, count):
    """Send `count` Produce requests, and return a string with "x" for each failure and "." for each success."""
    return "".join(["x" if await errors(world, world.produce_request()) else "." for _ in range(count)])


def records_of(response):
    """Return the records of the first partition in a Fetch response."""
    return bytes(response.responses[0].partitions[0].records or b"")


async def seconds_for(response):
    loop = asyncio.get_running_loop()
    began = loop.time()
    await response
    return round(loop.time() - began, 1)


async def test_every_version_of_every_api_gets_the_error_where_apache_kafka_puts_it(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        fault, places = world.fault(error="REQUEST_TIMED_OUT"), {}
        for name, key in CLIENT_APIS.items():
            for version in versions(key):
                response = await world.connection.send(key, version, two_element_request(key, version))
                places[name, version] = error_places(key, version, response)
        assert places == kafka_places() | {(ONLY_IN_KCLI, 0): "error_code x1"}
        assert fault.fired == len(places)


@pytest.mark.parametrize("version", [9, 13])
async def test_produce_fault_rejects_one_partition_and_appends_the_others(tmp_path, version) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", topic="users", partition=1, error=REJECTED)
        request = world.produce_request(("orders", 0), ("users", 0), ("users", 1))
        assert await errors(world, request, version) == {REJECTED: ["users-1"]}
        assert [world.end_offset(), world.end_offset("users", 0), world.end_offset("users", 1)] == [1, 1, 0]


async def test_produce_error_injected_after_handling_leaves_the_batch_in_the_log(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", topic="users", error="REQUEST_TIMED_OUT", after_work=True)
        request = world.produce_request(("orders", 0), ("users", 0))
        assert await errors(world, request) == {"REQUEST_TIMED_OUT": ["users-0"]}
        assert [world.end_offset(), world.end_offset("users")] == [1, 1]


@pytest.mark.parametrize(("effect", "end_offset"), [("close_connection", 1), ("lose_response", 2)])
async def test_disconnect_fault_sends_earlier_responses_and_drops_later_requests(tmp_path, effect, end_offset) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", skip=1, times=1, **{effect: True})
        responses = [world.send(world.produce_request()) for _ in range(3)]
        first, *others = await asyncio.gather(*responses, return_exceptions=True)
        assert first.responses[0].partition_responses[0].base_offset == 0
        assert [type(result) for result in others] == [Broken, Broken]
        assert world.end_offset() == end_offset


async def test_a_connection_is_not_closed_while_an_earlier_response_waits_for_replicas(tmp_path) -> None:
    three = Three()
    await three.up()
    leader = three.nodes[1]
    cluster = LocalCluster(str(tmp_path))
    Fault(cluster, ["Produce"], skip=1, close_connection=True)
    with closing(Interceptor(cluster.path, leader.broker)) as interceptor:
        leader.intercept_clients(interceptor.intercept)
        interceptor.reload()
        connection = await three.nodes.network.host("client").dial(Connection, three.nodes.nodes[1].host, 9092)
        partitions = [PartitionProduceData(0, build([Record(0, BIRTH_MS, None, b"a")]))]
        request = ProduceRequest(None, -1, 5000, [TopicProduceData("t", partition_data=partitions)])
        responses = [connection.send(KEYS["produce"], 9, request) for _ in range(2)]
        first, second = await asyncio.gather(*responses, return_exceptions=True)
    assert (first.responses[0].partition_responses[0].error_code, type(second)) == (ErrorCode.NONE, Broken)


async def test_produce_error_with_acks_0_closes_the_connection(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", topic="users", error=REJECTED)
        with pytest.raises(Broken):
            await world.send(world.produce_request(("orders", 0), ("users", 0), acks=0))
        assert [world.end_offset(), world.end_offset("users")] == [1, 0]


async def test_later_idempotent_batch_does_not_overtake_a_rejected_batch(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", error=REJECTED, times=1)
        first, second = (world.produce_request(producer_id=7, producer_epoch=0, base_sequence=n) for n in (0, 1))
        results = [list(await errors(world, request)) for request in (first, second, first, second)]
        assert results == [[REJECTED], ["OUT_OF_ORDER_SEQUENCE_NUMBER"], [], []]


async def test_delay_fault_also_delays_later_responses_until_it_is_cleared(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        fault = world.fault("Produce", delay=30)
        world.send(world.produce_request())
        assert await seconds_for(world.send(ListGroupsRequest())) == 30
        response = world.send(world.produce_request())
        await asyncio.sleep(1)
        assert world.end_offset() == 2
        world.clear(fault)
        assert await seconds_for(response) == 0


async def test_throttle_fault_responds_at_once_and_then_mutes_the_connection(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.produce(b"value")
        world.fault("Produce", throttle=2, times=1)
        response = await world.send(world.produce_request())
        assert (response.throttle_time_ms, world.end_offset()) == (2000, 2)
        assert await seconds_for(world.send(ListGroupsRequest())) == 2


async def test_a_throttled_fetch_is_empty_and_its_session_continues(tmp_path) -> None:
    """KIP-219."""
    async with InterceptedNode(tmp_path) as world:
        session_id = (await world.send(world.fetch_request(("orders", 0), session_epoch=0))).session_id
        await world.produce(b"value")
        world.fault("Fetch", throttle=2, times=2)
        without_session = await world.send(world.fetch_request(("orders", 0)))
        in_session = await world.send(world.fetch_request(session_id=session_id, session_epoch=1))
        assert [(response.throttle_time_ms, len(response.responses)) for response in (without_session, in_session)] == [
            (2000, 0)
        ] * 2
        assert b"value" in records_of(await world.send(world.fetch_request(session_id=session_id, session_epoch=2)))


async def test_a_throttled_share_fetch_acquires_no_records(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.produce(b"value")
        await world.join()
        world.fault("ShareFetch", throttle=2, times=1)
        topics = [FetchTopic(world.topic_id("orders"), [FetchPartition(0)])]
        results = []
        for epoch in (0, 1):
            response = await world.send(ShareFetchRequest("workers", "me", epoch, 500, 1, 1 << 20, 9, 9, topics=topics))
            acquired = [records for topic in response.responses for records in topic.partitions[0].acquired_records]
            results.append((response.throttle_time_ms, [records.delivery_count for records in acquired]))
        assert results == [(2000, []), (0, [1])]


async def test_hold_fault_blocks_one_request_until_it_is_released(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        fault = world.fault("Produce", hold=True)
        responses = [world.send(world.produce_request()) for _ in range(2)]
        await asyncio.sleep(60)
        assert (fault.fired, world.end_offset()) == (1, 0)
        world.release(fault)
        offsets = [(await response).responses[0].partition_responses[0].base_offset for response in responses]
        assert (offsets, fault.fired) == ([0, 1], 1)


async def test_held_request_is_still_executed_after_its_client_disconnects(tmp_path) -> None:
    """KAFKA-17754: the client has already retried the request and moved on."""
    async with InterceptedNode(tmp_path) as world:
        fault, recording = world.fault("Produce", hold=True, times=1), world.recording("Produce")
        abandoned = world.send(world.produce_request())
        await asyncio.sleep(1)
        world.connection.close()
        await asyncio.gather(abandoned, return_exceptions=True)
        await world.connect()
        assert (await failures(world, 1), world.end_offset()) == (".", 1)
        world.clear(fault)
        await world.interceptor.work.finish()
        assert world.end_offset() == 2
        assert [request.outcome for request in recording] == ["connection closed", "answered"]
        recording.close()


async def test_fault_that_corrupts_one_batch_is_not_used_up_by_empty_fetch_responses(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        request = world.fetch_request(("orders", 0), max_wait_ms=500, min_bytes=1)
        waiting = world.send(replace(request, max_wait_ms=60_000))
        await asyncio.sleep(1)
        fault = world.fault("Fetch", topic="orders", corrupt=True, times=1)
        assert await seconds_for(waiting) == 0
        assert (records_of(await world.send(request)), fault.fired) == (b"", 0)
        waiting = world.send(request)
        await world.produce(b"value")
        with pytest.raises(Rejected, match="CRC"):
            batch.verify(records_of(await waiting))
        assert batch.verify(records_of(await world.send(request))).count == 1


async def test_truncate_fault_cuts_only_the_selected_partitions_last_batch(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        for _ in range(2):
            await world.send(world.produce_request(("orders", 0), ("users", 0)))
        request = world.fetch_request(("orders", 0), ("users", 0))
        intact = records_of(await world.send(request))
        world.fault(topic="orders", truncate=True)
        response = await world.send(request)
        assert intact.startswith(records_of(response))
        assert len(intact) // 2 + batch.HEADER_SIZE <= len(records_of(response)) < len(intact)
        assert len(response.responses[1].partitions[0].records) == len(intact)
        assert await failures(world, 1) == "."


async def test_fault_that_really_causes_not_enough_replicas_after_append_keeps_the_batch(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault(error="NOT_ENOUGH_REPLICAS_AFTER_APPEND", for_real=True)
        assert await errors(world, ListGroupsRequest()) == {}
        assert (await failures(world, 1), world.end_offset()) == ("x", 1)


async def test_fault_that_must_really_cause_its_error_is_skipped_if_that_is_impossible(tmp_path, caplog) -> None:
    async with InterceptedNode(tmp_path) as world:
        faults = [world.fault(error=error, for_real=True) for error in ("NOT_LEADER_OR_FOLLOWER", "PRODUCER_FENCED")]
        assert (await failures(world, 2), [fault.fired for fault in faults]) == ("..", [0, 0])
    assert [message for message in caplog.messages if "is impossible" in message] == [
        "Fault 1 does not fire, because the condition of its error is impossible: orders-0 has no other replica in "
        "its ISR",
        "Fault 2 does not fire, because the condition of its error is impossible: the request has no transactional id",
    ]


async def test_fault_that_really_causes_unknown_member_id_removes_the_share_group_member(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.join()
        world.fault(error="UNKNOWN_MEMBER_ID", for_real=True, times=1)
        assert await errors(world, ShareGroupHeartbeatRequest("workers", "me", 1)) == {"UNKNOWN_MEMBER_ID": []}
        assert not world.node.broker.group_coordinator.shard_for("workers").core.groups["workers"].members


async def test_fault_counts_survive_a_restart_and_fast_paths_resume_after_the_last_fault(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        assert await failures(world, 4) == "...."
        fault = world.fault("Produce", error=REJECTED, skip=2, times=3)
        assert await failures(world, 3) == "..x"
        world.interceptor.close()
        await world.intercept()
        assert world.interceptor.stops_fast_paths
        assert await failures(world, 4) == "xx.."
        assert (fault.fired, world.interceptor.stops_fast_paths) == (3, False)


async def test_probabilistic_fault_with_the_same_seed_hits_the_same_requests(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        runs = []
        for seed in (7, 7, 8):
            fault = world.fault("Produce", error=REJECTED, probability=0.3, seed=seed)
            runs.append(await failures(world, 40))
            world.clear(fault)
        assert runs[0] == runs[1] != runs[2]
        assert 6 <= runs[0].count("x") <= 18


async def test_faults_for_one_topic_fire_in_sequence_and_for_different_topics_together(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Produce", topic="orders", error=REJECTED, times=1)
        world.fault("Produce", topic="orders", error="KAFKA_STORAGE_ERROR", times=1)
        world.fault("Produce", topic="users", error="CORRUPT_MESSAGE", times=1)
        delay = world.fault("Produce", delay=1)
        request = world.produce_request(("orders", 0), ("users", 0))
        assert await errors(world, request) == {REJECTED: ["orders-0"], "CORRUPT_MESSAGE": ["users-0"]}
        assert await errors(world, request) == {"KAFKA_STORAGE_ERROR": ["orders-0"]}
        assert await errors(world, request) == {}
        assert delay.fired == 3


async def test_fault_for_another_client_topic_or_api_does_not_fire(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        rules = [
            world.fault("Produce", client_id="other", error=REJECTED),
            world.fault("Produce", topic="users", error=REJECTED),
            world.fault("Produce", transactional_id="payments", error=REJECTED),
            world.fault("Fetch", error=REJECTED),
        ]
        assert await failures(world, 1) == "."
        assert [rule.fired for rule in rules] == [0, 0, 0, 0]


async def test_topic_fault_applies_to_an_incremental_fetch_without_closing_its_session(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        opened = await world.send(world.fetch_request(("orders", 0), ("users", 0), session_epoch=0))
        await world.send(world.produce_request(("orders", 0), ("users", 0)))
        world.fault("Fetch", topic="users", error="NOT_LEADER_OR_FOLLOWER", times=1)
        results = []
        for epoch in (1, 2):
            response = await world.send(world.fetch_request(session_id=opened.session_id, session_epoch=epoch))
            partitions = {topic.topic_id: topic.partitions[0] for topic in response.responses}
            results.append(
                [
                    (partition.error_code, bool(partition.records))
                    for partition in (partitions[world.topic_id(name)] for name in ("orders", "users"))
                ]
            )
        assert results == [[(0, True), (ErrorCode.NOT_LEADER_OR_FOLLOWER, False)], [(0, True), (0, True)]]


async def test_a_share_fetch_that_fails_neither_acknowledges_nor_acquires(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.produce(b"first")
        await world.join()

        async def share_fetch(epoch, *acknowledged):
            batches = [AcknowledgementBatch(offset, offset, [ACCEPT]) for offset in acknowledged]
            topics = (
                [FetchTopic(world.topic_id("orders"), [FetchPartition(0, batches)])] if batches or not epoch else []
            )
            response = await world.send(ShareFetchRequest("workers", "me", epoch, 500, 1, 1 << 20, 9, 9, topics=topics))
            (partition,) = response.responses[0].partitions
            acquired = [(records.first_offset, records.delivery_count) for records in partition.acquired_records]
            return partition.error_code, partition.acknowledge_error_code, acquired

        assert await share_fetch(0) == (0, 0, [(0, 1)])
        await world.produce(b"second")
        world.fault("ShareFetch", topic="orders", error="NOT_LEADER_OR_FOLLOWER", times=2)
        code = ErrorCode.NOT_LEADER_OR_FOLLOWER
        assert await share_fetch(1) == (code, 0, [])
        assert await share_fetch(2, 0) == (code, code, [])
        assert await share_fetch(3, 0) == (0, 0, [(1, 1)])


async def test_metadata_response_with_an_injected_topic_error_still_lists_the_brokers(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("Metadata", error="LEADER_NOT_AVAILABLE")
        response = await world.send(MetadataRequest([MetadataRequestTopic(name="orders")]))
        assert [(topic.name, topic.error_code) for topic in response.topics] == [("orders", 5)]
        assert (response.error_code, len(response.brokers)) == (0, 1)


async def test_fault_fails_only_the_selected_group_or_topic_of_a_request(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        await world.join()
        world.fault(group="billing", error="NOT_COORDINATOR")
        world.fault(topic="b", error="POLICY_VIOLATION")
        response = await world.send(DescribeGroupsRequest(["billing", "other"]), 5)
        assert {group.group_id: group.error_code for group in response.groups} == {"billing": 16, "other": 0}
        creation = CreateTopicsRequest([CreatableTopic(name, 1, 1) for name in "ab"], 1000)
        assert await errors(world, creation) == {"POLICY_VIOLATION": ["b"]}
        assert world.node.broker.image.topics.keys() & {"a", "b"} == {"a"}


async def test_fault_can_fail_sasl_authentication(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault("SaslAuthenticate", error="SASL_AUTHENTICATION_FAILED", times=1)
        results = []
        for _ in range(2):
            await world.connect(sasl_node.PORT)
            await world.send(SaslHandshakeRequest("PLAIN"))
            results.append(await errors(world, SaslAuthenticateRequest(b"\0ann\0secret")))
        assert results == [{"SASL_AUTHENTICATION_FAILED": []}, {}]


async def test_faults_skip_a_connection_whose_api_versions_identifies_a_kcli_node(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        world.fault(error="REQUEST_TIMED_OUT")
        assert await errors(world, ApiVersionsRequest("librdkafka", "2"), 3) == {"REQUEST_TIMED_OUT": []}
        await world.connect()
        assert await errors(world, ApiVersionsRequest("kcli-kafka", "1"), 3) == {}
        assert await failures(world, 1) == "."


async def test_fault_still_reports_how_often_it_fired_after_its_rule_is_removed(tmp_path) -> None:
    async with InterceptedNode(tmp_path) as world:
        with world.fault("Produce", error=REJECTED) as fault:
            assert await failures(world, 2) == "xx"
            remove_rules(world.cluster)
        assert fault.fired == 2
