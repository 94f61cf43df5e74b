"""A list of pipelined requests is not one request: what has a response is done, and progress is not silence."""

from collections import Counter
from contextlib import contextmanager

import pytest

from kcli.client import admin as admin_client
from kcli.client.admin.blocking_connection import NoResponse
from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.moves import LogDirectory
from kcli.client.model.results import broker_errors, require_all
from kcli_protocol.messages import offset_commit
from kcli_protocol.messages.api_versions import ApiVersion, ApiVersionsRequest, ApiVersionsResponse
from kcli_protocol.messages.describe_log_dirs import DescribeLogDirsResponse, DescribeLogDirsResult
from kcli_protocol.messages.find_coordinator import FindCoordinatorResponse
from kcli_protocol.messages.metadata import MetadataResponse, MetadataResponseBroker
from kcli_protocol.messages.offset_fetch import OffsetFetchResponse
from tests.support.fake_brokers.hasty import Hasty
from tests.support.fake_brokers.scripted import HANG_UP, ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin

GROUPS = [f"group-{number}" for number in range(100)]
OFFSETS = {group: {TopicPartition("t", 0): CommittedOffset(5)} for group in GROUPS}
COMMITTED = offset_commit.OffsetCommitResponse(
    topics=[offset_commit.OffsetCommitResponseTopic("t", partitions=[offset_commit.OffsetCommitResponsePartition(0)])]
)
# Before Kafka 3.0, each group needs requests of its own.
VERSIONS = {
    "Metadata": (0, 11),
    "FindCoordinator": (0, 3),
    "OffsetFetch": (1, 7),
    "OffsetCommit": (2, 8),
    "DescribeLogDirs": (1, 2),
}


@contextmanager
def slow_coordinator(closes_at=(), configs=None, *, limits_calls=False):
    """Yield a client, and how often its broker got each group. A request about a group takes a second.

    closes_at  the numbers of the requests about groups at which the broker closes the connection
    """
    time, requests = Hasty(), Counter()

    def slowly(response):
        def respond(request):
            time.slept.append(1)
            requests[request.group_id] += 1
            return HANG_UP if requests.total() in closes_at else response

        return respond

    responses = {
        "Metadata": lambda _: MetadataResponse(brokers=[MetadataResponseBroker(0, *broker.address)]),
        "FindCoordinator": lambda _: FindCoordinatorResponse(node_id=0, host=broker.address[0], port=broker.address[1]),
        "OffsetFetch": slowly(OffsetFetchResponse()),
        "OffsetCommit": slowly(COMMITTED),
        "DescribeLogDirs": DescribeLogDirsResponse(results=[DescribeLogDirsResult(0, "/data")]),
    }
    with ScriptedBroker(responses, VERSIONS) as broker:
        timeouts = {"request.timeout.ms": "200000"} | (configs or {})
        connection = Connection((broker.address,), timeouts, limits_calls=limits_calls)
        with admin_client.KafkaAdmin(connection, time.ports) as kafka:
            yield kafka, requests, broker


@pytest.mark.parametrize("closes_at", [[80], range(20, 120, 20)], ids=["once", "like expiring sessions"])
@pytest.mark.parametrize(
    "call",
    [lambda kafka: kafka.alter_group_offsets(OFFSETS), lambda kafka: kafka.list_group_offsets(GROUPS)],
    ids=["change", "query"],
)
def test_a_long_call_continues_after_a_closed_connection(call, closes_at):
    with slow_coordinator(closes_at) as (kafka, requests, _):
        assert [*require_all(call(kafka))] == GROUPS
    assert requests[GROUPS[0]] == 1


def test_the_groups_with_a_response_succeed_even_if_the_broker_fails_for_the_rest():
    with slow_coordinator(range(100, 1000)) as (kafka, _, _):
        assert [*broker_errors(kafka.alter_group_offsets(OFFSETS))] == GROUPS[-1:]


def test_a_typed_timeout_ends_a_call_whose_responses_still_arrive():
    with (
        slow_coordinator(configs={"default.api.timeout.ms": "50000"}, limits_calls=True) as (kafka, _, _),
        pytest.raises(NoResponse, match="did not answer OffsetFetch"),
    ):
        kafka.list_group_offsets(GROUPS)


def test_the_limit_of_a_preview_ends_a_call_whose_responses_still_arrive():
    with slow_coordinator() as (kafka, _, _):
        with kafka.within(50_000, limits_calls=True), pytest.raises(NoResponse, match="did not answer OffsetFetch"):
            kafka.list_group_offsets(GROUPS)
        assert [*require_all(kafka.list_group_offsets(GROUPS))] == GROUPS


@pytest.mark.parametrize("closed", [1, 3])
def test_a_broker_that_closes_new_connections_is_tried_again(closed):
    with slow_coordinator() as (kafka, _, broker):
        kafka.list_topics()
        broker.away = closed
        assert kafka.describe_log_dirs([0]) == {0: (LogDirectory("/data", 0, ()),)}


def test_a_query_for_features_is_repeated_although_it_has_the_api_of_the_handshake():
    versions = ApiVersionsResponse(api_keys=[ApiVersion(18, 0, 3)])
    responses = iter([versions, HANG_UP, versions, versions])
    with ScriptedBroker({"ApiVersions": lambda _: next(responses)}) as broker, admin(broker) as kafka:
        assert kafka.request(ApiVersionsRequest("kcli", "1")).error_code == 0
