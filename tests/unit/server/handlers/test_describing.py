"""DescribeLogDirs, DescribeProducers, InitProducerId, ApiVersions."""

import errno

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.long_messages import Portions
from kcli_protocol.messages.api_versions import (
    ApiVersion,
    ApiVersionsRequest,
    ApiVersionsResponse,
    FinalizedFeatureKey,
    SupportedFeatureKey,
)
from kcli_protocol.messages.describe_log_dirs import (
    DescribableLogDirTopic,
    DescribeLogDirsPartition,
    DescribeLogDirsRequest,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from kcli_protocol.messages.describe_producers import DescribeProducersRequest, ProducerState, TopicRequest
from kcli_protocol.messages.describe_topic_partitions import DescribeTopicPartitionsRequest
from kcli_protocol.messages.describe_topic_partitions import TopicRequest as Named
from kcli_protocol.messages.init_producer_id import InitProducerIdRequest, InitProducerIdResponse
from kcli_protocol.messages.list_config_resources import ListConfigResourcesRequest
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic
from kcli_server import apis
from kcli_server.handlers.api_versions import CLIENT_METRICS_APIS, COMMANDS, FORMER_GET_REPLICA_LOG_INFO, NODES
from kcli_server.handlers.describe_topic_partitions import SORTED_AT_ONCE
from kcli_server.handlers.metadata import PORTION
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.metadata.metadata_records import ConfigRecord, FeatureLevelRecord
from kcli_server.model.features import CORDONED_SINCE, SUPPORTED
from kcli_server.model.settings import definition
from kcli_server.model.settings.definition import ResourceType
from tests.support.data_plane import DataPlane
from tests.unit.server.handlers.worlds import memory, plane


def append(p: DataPlane, topic: str = "a", index: int = 0, **options: int) -> int:
    data = p.batch(b"v", **options)
    p.partition(topic, index).append(data, all_replicas=False, origin=AppendOrigin.CLIENT)
    return len(data)


async def test_log_dirs_tell_sizes() -> None:
    p = plane(a=2)
    size = append(p)
    (found,) = (await p.ask(DescribeLogDirsRequest(None), 5)).results
    assert found == DescribeLogDirsResult(
        0,
        "/data",
        [DescribeLogDirsTopic("a", [DescribeLogDirsPartition(0, size), DescribeLogDirsPartition(1, 0)])],
        *memory(p).usage("/data"),
    )


async def test_log_dirs_tell_what_is_asked_for() -> None:
    p = plane(a=2, b=1)
    request = DescribeLogDirsRequest([DescribableLogDirTopic("a", [1]), DescribableLogDirTopic("c", [0])])
    (found,) = (await p.ask(request, 5)).results
    assert found.topics == [DescribeLogDirsTopic("a", [DescribeLogDirsPartition(1, 0)])]


async def test_the_metadata_log_is_not_listed() -> None:
    p = plane(a=1)
    p.logs.open_metadata_log(p.partition("a").log.settings)
    (found,) = (await p.ask(DescribeLogDirsRequest(None), 5)).results
    assert [topic.name for topic in found.topics] == ["a"]


async def test_a_failed_directory_says_so_and_the_others_go_on() -> None:
    p = plane(dirs=("/d1", "/d2"), a=2)
    lost = p.partition("a", 0)
    failed, alive = ("/d1", "/d2") if lost.log.path.startswith("/d1") else ("/d2", "/d1")
    memory(p).fail(errno.EIO, "write", f"{failed}/*")
    with pytest.raises(Rejected):
        append(p)
    results = (await p.ask(DescribeLogDirsRequest(None), 5)).results
    assert {each.log_dir: each.error_code for each in results} == {failed: ErrorCode.KAFKA_STORAGE_ERROR, alive: 0}


@pytest.mark.parametrize(("level", "is_cordoned"), [(CORDONED_SINCE, True), (CORDONED_SINCE - 1, False)])
async def test_cordoned_directories(level: int, is_cordoned: bool) -> None:
    p = plane(dirs=("/d1", "/d2"), properties={"cordoned.log.dirs": "/d2"})
    p.publish(FeatureLevelRecord("metadata.version", level))
    results = (await p.ask(DescribeLogDirsRequest(None), 5)).results
    assert {each.log_dir: each.is_cordoned for each in results} == {"/d1": False, "/d2": is_cordoned}


async def test_producers_of_a_partition() -> None:
    """KIP-664."""

    p = plane(a=1)
    append(p)
    append(p, producer_id=7, producer_epoch=2, base_sequence=0)
    append(p, producer_id=7, producer_epoch=2, base_sequence=1)
    request = DescribeProducersRequest([TopicRequest("a", [0, 5])])
    known, unknown = (await p.ask(request, 0)).topics[0].partitions
    assert known.active_producers == [ProducerState(7, 2, 1, p.clock.timestamp_ms(), -1, -1)]
    assert (unknown.error_code, unknown.active_producers) == (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ())
    p.publish(p.registration("a", leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    follower, _ = (await p.ask(request, 0)).topics[0].partitions
    assert follower == known
    strange = (await p.ask(DescribeProducersRequest([TopicRequest("a/b", [0])]), 0)).topics[0].partitions[0]
    assert strange.error_code == ErrorCode.INVALID_TOPIC_EXCEPTION


async def test_an_idempotent_producer_gets_an_id_of_its_own() -> None:
    p = plane()
    for expected in (1000, 1001):
        answered = await p.ask(InitProducerIdRequest(None, 60_000), 4)
        assert answered == InitProducerIdResponse(producer_id=expected, producer_epoch=0)


async def versions(p: DataPlane, version: int, name: str = "a-client", release: str = "1.0") -> ApiVersionsResponse:
    answered = await p.ask(ApiVersionsRequest(name, release), version)
    assert isinstance(answered, ApiVersionsResponse)
    return answered


async def test_api_versions_are_those_of_the_table() -> None:
    p = plane()
    table = [
        ApiVersion(key, *((0, 13) if key == ApiKey.PRODUCE else api.versions))
        for key, api in sorted(apis.TABLE.items())
        if api.planes & apis.BROKER
    ]
    answered = await versions(p, 3)
    for software, unlisted in (
        ("a-client", {ApiKey.GET_REPLICA_LOG_INFO, ApiKey.READ_TELEMETRY}),
        (COMMANDS, {ApiKey.GET_REPLICA_LOG_INFO}),
        (NODES, {FORMER_GET_REPLICA_LOG_INFO, ApiKey.READ_TELEMETRY}),
    ):
        expected = [row for row in table if row.api_key not in unlisted | CLIENT_METRICS_APIS]
        assert list((await versions(p, 3, software)).api_keys) == expected
    assert {(row.api_key, row.min_version, row.max_version) for row in answered.api_keys} >= {
        (0, 0, 13),
        (1, 4, 18),
        (18, 0, 5),
        (22, 0, 5),
    }


async def test_the_apis_for_client_metrics_are_listed_while_a_subscription_exists() -> None:
    """librdkafka logs a line at its start if it finds them."""
    p = plane()
    for metrics, expected in (
        (None, set()),
        ("*", {ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, ApiKey.PUSH_TELEMETRY}),
        (None, set()),
    ):
        p.publish(ConfigRecord(ResourceType.CLIENT_METRICS, "all", "metrics", metrics))
        listed = {row.api_key for row in (await versions(p, 3)).api_keys}
        assert listed & {71, 72, ApiKey.READ_TELEMETRY} == expected


async def test_features() -> None:
    p = plane()
    p.publish(FeatureLevelRecord("metadata.version", 30))
    answered = await versions(p, 4)
    assert answered.supported_features == [SupportedFeatureKey(n, *levels) for n, levels in sorted(SUPPORTED.items())]
    assert answered.finalized_features == [FinalizedFeatureKey("metadata.version", 30, 30)]
    assert answered.finalized_features_epoch == p.broker.image.offset
    before = await versions(p, 3)
    assert all(row.min_version > 0 for row in before.supported_features), "KIP-1022: clients of v3 stumble over 0"


async def test_a_client_says_what_it_is() -> None:
    """KIP-511."""

    p = plane()
    await versions(p, 2, "", "")
    assert p.client.software_name == "unknown"
    await versions(p, 3, "apache-kafka-java", "4.3.1")
    assert (p.client.software_name, p.client.software_version) == ("apache-kafka-java", "4.3.1")


@pytest.mark.parametrize("name", ["", "-x", "x-", "a b", "\u00e4", "x" * 10 + "\n", "a" * 5000 + "!"])
async def test_a_client_may_not_be_called_anything(name: str) -> None:
    p = plane()
    for given in ((name, "1.0"), ("a-client", name)):
        with pytest.raises(Rejected) as caught:
            await versions(p, 3, *given)
        assert caught.value.code == ErrorCode.INVALID_REQUEST
    assert p.client.software_name == "unknown"


@pytest.mark.parametrize(
    ("is_same_cluster", "node_id", "code"),
    [
        (True, 7, ErrorCode.REBOOTSTRAP_REQUIRED),
        (False, 0, ErrorCode.REBOOTSTRAP_REQUIRED),
        (True, -1, ErrorCode.INVALID_REQUEST),
        (None, 0, ErrorCode.INVALID_REQUEST),
    ],
)
async def test_a_client_that_expects_another_broker_is_refused(
    is_same_cluster: bool | None, node_id: int, code: ErrorCode
) -> None:
    """KIP-1242."""

    p = plane()
    assert (await p.ask(ApiVersionsRequest("a-client", "1.0", p.broker.cluster_id, p.broker.node_id), 5)).api_keys
    cluster_id = {True: p.broker.cluster_id, False: "another-cluster", None: None}[is_same_cluster]
    with pytest.raises(Rejected) as caught:
        await p.ask(ApiVersionsRequest("a-client", "1.0", cluster_id, node_id), 5)
    assert caught.value.code == code


async def test_resources_with_settings_are_listed_by_kind() -> None:
    """KIP-1142: topics and brokers always, the others where one has a setting; v0 knows client metrics."""

    p = plane(a=1, b=1)
    p.publish(
        ConfigRecord(definition.ResourceType.GROUP, "g", "consumer.session.timeout.ms", "50000"),
        ConfigRecord(definition.ResourceType.CLIENT_METRICS, "m", "interval.ms", "1000"),
    )

    async def listed(version: int, *wanted: int) -> list[tuple[int, str]]:
        rows = (await p.ask(ListConfigResourcesRequest(wanted), version)).config_resources
        return [(row.resource_type, row.resource_name) for row in rows]

    assert await listed(0) == [(16, "m")]
    assert await listed(1) == [(32, "g"), (16, "m"), (8, "1"), (4, "1"), (2, "a"), (2, "b")]
    assert await listed(1, 2, 32) == [(32, "g"), (2, "a"), (2, "b")]
    with pytest.raises(Rejected, match="UNSUPPORTED_VERSION"):
        await listed(1, 2, 99)


async def test_a_topic_that_cannot_be_is_not_waited_for() -> None:
    """Clients retry UNKNOWN_TOPIC_OR_PARTITION for a minute, so Kafka uses another error here."""

    topics = [MetadataRequestTopic(name=name) for name in ("not-yet", "a b", "")]
    rows = (await plane().ask(MetadataRequest(topics, allow_auto_topic_creation=False), 12)).topics
    assert [(row.name, ErrorCode(row.error_code).name) for row in rows] == [
        ("not-yet", "UNKNOWN_TOPIC_OR_PARTITION"),
        ("a b", "INVALID_TOPIC_EXCEPTION"),
        ("", "INVALID_TOPIC_EXCEPTION"),
    ]


async def test_metadata_of_many_topics_come_in_portions() -> None:
    p = plane(a=PORTION, b=2)
    everything = await p.ask(MetadataRequest(None), 12)
    assert isinstance(everything, Portions)
    assert [(row.name, len(row.partitions)) for row in everything.whole().topics] == [("a", PORTION), ("b", 2)]
    names = MetadataRequest([MetadataRequestTopic(name=f"t{n}") for n in range(2 * PORTION)], False)
    rows = (await p.ask(names, 9)).whole().topics
    assert [(row.name, row.error_code) for row in rows[-1:]] == [(f"t{2 * PORTION - 1}", 3)]
    assert len(rows) == 2 * PORTION


async def test_many_names_are_described_in_pages() -> None:
    p = plane(t5=3)
    asked = [Named(f"t{n}") for n in range(SORTED_AT_ONCE + 1)] * 2
    found: list[str] = []
    cursor = None
    while cursor is not None or not found:
        page = await p.ask(DescribeTopicPartitionsRequest(asked, 2000, cursor), 0)
        found += [row.name for row in page.topics]
        cursor = page.next_cursor
    assert found == sorted({row.name for row in asked})
