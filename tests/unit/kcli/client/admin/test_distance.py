"""What the admin client saves on a distant cluster, and what happens if its memory is wrong."""

import threading

import pytest

from kcli.client.admin import routing
from kcli.client.model import TopicPartition
from kcli.client.model.moves import LogDirectory
from kcli.client.model.results import successes
from kcli.errors import Unreachable
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import delete_groups, find_coordinator, list_offsets, metadata
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsResponse
from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsResponse, DescribeLogDirsResult
from kcli_protocol.special_timestamps import LATEST
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.scripted import HANG_UP, SILENCE, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

PARTITION = TopicPartition("t", 0)
PLAIN = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": 'PlainLoginModule required username="ann" password="secret";',
}


def names(broker):
    return [name for name, _, _ in broker.requests]


def cluster_of(*brokers, leader=0):
    partition = metadata.MetadataResponsePartition(partition_index=0, leader_id=leader)
    return metadata.MetadataResponse(
        brokers=[metadata.MetadataResponseBroker(node, *broker.address) for node, broker in enumerate(brokers)],
        topics=[metadata.MetadataResponseTopic(name="t", partitions=[partition])],
    )


def end_at(offset, error=0):
    partition = list_offsets.ListOffsetsPartitionResponse(0, error, offset=offset)
    return list_offsets.ListOffsetsResponse(topics=[list_offsets.ListOffsetsTopicResponse("t", [partition])])


def test_a_leader_is_looked_up_again_only_when_the_lookup_is_old():
    with LogCluster({"t": 1}) as cluster, admin(cluster.nodes[0]) as kafka:
        kafka.list_offsets({PARTITION: LATEST})
        cluster.nodes[0].requests.clear()
        kafka.list_offsets({PARTITION: LATEST})
        kafka.pause(routing.CACHE_AGE_S)
        kafka.list_offsets({PARTITION: LATEST})
    assert names(cluster.nodes[0]) == ["ListOffsets", "Metadata", "ListOffsets"]


@pytest.mark.parametrize(
    "failure", [end_at(-1, ErrorCode.NOT_LEADER_OR_FOLLOWER), end_at(-1, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), HANG_UP]
)
def test_a_request_that_fails_at_the_remembered_leader_goes_to_the_new_one(failure):
    leader = 0
    with (
        ScriptedBroker({"ListOffsets": lambda _: failure if leader else end_at(5)}) as old,
        ScriptedBroker({"ListOffsets": end_at(7)}) as new,
        ScriptedBroker({"Metadata": lambda _: cluster_of(old, new, leader=leader)}) as bootstrap,
        admin(bootstrap) as kafka,
    ):
        assert kafka.list_offsets({PARTITION: LATEST})[PARTITION].offset == 5
        leader = 1
        assert kafka.list_offsets({PARTITION: LATEST})[PARTITION].offset == 7


def test_a_leader_that_hangs_for_all_the_retry_time_is_followed_by_the_new_one():
    leaders = iter([0])
    with (
        ScriptedBroker({"ListOffsets": SILENCE}) as old,
        ScriptedBroker({"ListOffsets": end_at(7)}) as new,
        ScriptedBroker({"Metadata": lambda _: cluster_of(old, new, leader=next(leaders, 1))}) as bootstrap,
        admin(bootstrap) as kafka,
        kafka.within(1000),
    ):
        assert kafka.list_offsets({PARTITION: LATEST})[PARTITION].offset == 7


@pytest.mark.parametrize(("next_leader", "limits_calls"), [(0, False), (1, True)], ids=["not replaced", "time limit"])
def test_a_leader_that_hangs_fails_the_call_without_another_attempt(next_leader, limits_calls):
    leaders = iter([0])
    with (
        ScriptedBroker({"ListOffsets": SILENCE}) as old,
        ScriptedBroker({"ListOffsets": end_at(7)}) as new,
        ScriptedBroker({"Metadata": lambda _: cluster_of(old, new, leader=next(leaders, next_leader))}) as bootstrap,
        admin(bootstrap) as kafka,
        kafka.within(1000, limits_calls=limits_calls),
        pytest.raises(Unreachable, match="did not answer ListOffsets"),
    ):
        kafka.list_offsets({PARTITION: LATEST})
    assert (names(old).count("ListOffsets"), names(new)) == (1, [])


def test_the_first_call_waits_until_a_killed_coordinator_is_replaced():
    time = Hasty()
    deleted = delete_groups.DeleteGroupsResponse(results=[delete_groups.DeletableGroupResult("g")])

    def coordinator(_):
        node, broker = (0, old) if sum(time.slept) < 2 * routing.ELECTION_S else (1, new)
        return find_coordinator.FindCoordinatorResponse(
            coordinators=[find_coordinator.Coordinator("g", node, *broker.address)]
        )

    with (
        ScriptedBroker({}) as old,
        ScriptedBroker({"DeleteGroups": deleted}) as new,
        ScriptedBroker({"Metadata": cluster_of(old, new), "FindCoordinator": coordinator}) as bootstrap,
        admin(bootstrap, time=time) as kafka,
    ):
        old.stop()
        assert kafka.delete_groups(["g"]) == {"g": None}


def test_failing_brokers_are_awaited_together_and_cost_only_their_results():
    meeting = threading.Barrier(2)

    def hang_up_together(request):
        meeting.wait(60)
        return HANG_UP

    with (
        ScriptedBroker({"DescribeLogDirs": hang_up_together}) as failing,
        ScriptedBroker(
            {"DescribeLogDirs": DescribeLogDirsResponse(results=[DescribeLogDirsResult(0, "/data")])}
        ) as healthy,
        ScriptedBroker({"Metadata": cluster_of(failing, failing, healthy)}) as bootstrap,
        admin(bootstrap) as kafka,
    ):
        results = kafka.describe_log_dirs(range(5))
    assert successes(results) == {2: (LogDirectory("/data", 0, ()),)}
    assert [broker for broker in results if isinstance(results[broker], Unreachable)] == [0, 1, 3, 4]
    assert names(bootstrap) == ["ApiVersions", "Metadata"]


@pytest.mark.parametrize("configs", [{}, PLAIN])
@pytest.mark.parametrize("checks_clients", [False, True])
def test_a_connection_sends_api_versions_once(configs, checks_clients):
    with (
        LogCluster({"t": 2}, nodes=2, checks_clients=checks_clients, session_ms=3_600_000) as cluster,
        admin(cluster.nodes[0], configs=configs) as kafka,
    ):
        kafka.list_offsets({TopicPartition("t", 1): LATEST})
    assert [names(node).count("ApiVersions") for node in cluster.nodes] == [1, 1]


def test_an_older_broker_in_a_newer_cluster_gets_the_first_version_of_api_versions():
    rejection = bytes.fromhex("0000000a 00000000 0023 00000000")  # UNSUPPORTED_VERSION, in version 0
    responses = iter([rejection, ApiVersionsResponse(api_keys=[ApiVersion(3, 0, 9)])])
    with (
        LogCluster({}, nodes=2, checks_clients=True) as cluster,
        ScriptedBroker({"ApiVersions": lambda _: next(responses)}) as older,
        admin(cluster.nodes[0]) as kafka,
    ):
        cluster.advertised[1] = older.address
        assert kafka.api_versions([1]) == {1: {3: (0, 9)}}
    assert [version for _, version, _ in older.requests] == [5, 0]
