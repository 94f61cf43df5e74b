"""Which response field carries an injected error, in every version of every client API."""

from uuid import UUID

import pytest

from kcli_protocol import api
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import describe_configs, fetch, find_coordinator, metadata, offset_fetch
from kcli_server import apis
from kcli_server.authorization import cluster_rules
from kcli_server.interception.descriptions import describe_errors
from kcli_server.interception.injected_errors import inject_error, is_not_selected, merge
from kcli_server.interception.selector import CLIENT_APIS, Selector, is_exempt
from kcli_server.interception.subjects import keep_entries, subject_kinds, subjects
from tests.support.apache_kafka.error_places import (
    ONLY_IN_KCLI,
    TOPIC_NAMES,
    error_places,
    kafka_places,
    two_element_request,
    versions,
)

CODE, OTHER_CODE = ErrorCode.REQUEST_TIMED_OUT, ErrorCode.POLICY_VIOLATION
TOPIC_A, TOPIC_B = TOPIC_NAMES


def injected(name, version, request, code=CODE, **selected):
    """Inject an error, and return the errors that a client decodes, each with the resources that it applies to."""
    key = CLIENT_APIS[name]
    response = inject_error(key, version, request, Selector(**selected), code, TOPIC_NAMES).response
    return errors_on_the_wire(key, version, response)


def errors_on_the_wire(key, version, response):
    decoded = api.decode_response(key, version, api.encode_response(key, version, response))
    return describe_errors(api.response_struct(key, version), decoded, TOPIC_NAMES)


def test_client_apis_are_the_broker_apis_without_inter_node_apis() -> None:
    share_state = set(range(83, 88))
    served = {key for key, entry in apis.TABLE.items() if entry.planes & apis.BROKER}
    for_nodes = {key for key in served if apis.TABLE[key].permissions is cluster_rules.nodes_only}
    assert set(CLIENT_APIS.values()) == served - for_nodes - share_state


def test_request_level_error_is_in_the_same_field_as_in_apache_kafka() -> None:
    places = {}
    for name, key in CLIENT_APIS.items():
        for version in versions(key):
            error = inject_error(key, version, two_element_request(key, version), Selector(), CODE, TOPIC_NAMES)
            decoded = api.decode_response(key, version, api.encode_response(key, version, error.response))
            assert error.is_whole
            places[name, version] = error_places(key, version, decoded)
    assert places == kafka_places() | {(ONLY_IN_KCLI, 0): "error_code x1"}


@pytest.mark.parametrize(
    ("kind", "value"), [("topic", "b"), ("partition", 1), ("group", "b"), ("transactional_id", "b")]
)
def test_injected_error_hits_only_the_selected_resources_of_a_request(kind, value) -> None:
    selector, failing_as_a_whole = Selector(**{kind: value}), set()
    for name, key in CLIENT_APIS.items():
        for version in versions(key):
            struct, request = api.request_struct(key, version), two_element_request(key, version)
            # Only brokers send several transactions in one request.
            is_for_brokers = kind == "transactional_id" and name == "AddPartitionsToTxn"
            if is_for_brokers or not any(map(selector.selects_subject, subjects(struct, request, TOPIC_NAMES))):
                continue
            error = inject_error(key, version, request, selector, CODE, TOPIC_NAMES)
            if error.is_whole:
                failing_as_a_whole.add(name)
                continue
            # A second error code stands in for the handler's response to the unselected resources.
            others = keep_entries(struct, request, TOPIC_NAMES, is_not_selected(selector))
            assert not any(map(selector.selects_subject, subjects(struct, others, TOPIC_NAMES))), (name, version)
            served = inject_error(
                key, version, others, Selector(**{kind: 0 if value == 1 else "a"}), OTHER_CODE, TOPIC_NAMES
            )
            response = merge(api.response_struct(key, version), served.response, error.response)
            errors = errors_on_the_wire(key, version, response)
            part = -1 if kind == "partition" else 0
            assert {resource.split("-")[part] for resource in errors[CODE.name]} == {str(value)}, (name, version)
            assert str(value) not in {resource.split("-")[part] for resource in errors[OTHER_CODE.name]}, (
                name,
                version,
            )
            assert not getattr(response, "error_code", 0), (name, version)
    without_per_partition_errors = {"DescribeLogDirs", "ListPartitionReassignments"}
    assert failing_as_a_whole == (without_per_partition_errors if kind in ("topic", "partition") else set())


@pytest.mark.parametrize(
    ("name", "kinds"),
    [
        ("Produce", {"topic", "partition", "transactional_id"}),
        ("Fetch", {"topic", "partition"}),
        ("Metadata", {"topic"}),
        ("OffsetCommit", {"group", "topic", "partition"}),
        ("TxnOffsetCommit", {"group", "topic", "partition", "transactional_id"}),
        ("FindCoordinator", {"group", "transactional_id"}),
        ("JoinGroup", {"group"}),
        ("ConsumerGroupHeartbeat", {"group"}),
        ("StreamsGroupHeartbeat", {"group"}),
        ("CreateTopics", {"topic"}),
        ("DescribeConfigs", {"topic", "group"}),
        ("AlterUserScramCredentials", set()),
        ("ApiVersions", set()),
    ],
)
def test_resource_types_that_a_fault_can_target_are_derived_from_the_request_schema(name, kinds) -> None:
    assert subject_kinds(CLIENT_APIS[name]) == kinds


def test_injected_fetch_error_is_set_per_partition_unless_it_is_a_session_error() -> None:
    request = fetch.FetchRequest(topics=[fetch.FetchTopic("", TOPIC_A, [fetch.FetchPartition(3)])])
    assert injected("Fetch", 17, request, ErrorCode.OFFSET_OUT_OF_RANGE) == {"OFFSET_OUT_OF_RANGE": ["a-3"]}
    assert injected("Fetch", 17, request, ErrorCode.FETCH_SESSION_ID_NOT_FOUND) == {"FETCH_SESSION_ID_NOT_FOUND": []}


def test_offset_fetch_error_is_set_on_the_group_or_the_selected_partitions() -> None:
    request = two_element_request(ApiKey.OFFSET_FETCH, 8)
    assert injected("OffsetFetch", 8, request, group="b") == {CODE.name: ["b"]}
    assert injected("OffsetFetch", 8, request, group="b", topic="a") == {CODE.name: ["a-0", "a-1"]}
    all_topics = offset_fetch.OffsetFetchRequest("g", None)
    assert injected("OffsetFetch", 7, all_topics, ErrorCode.UNSTABLE_OFFSET_COMMIT) == {"UNSTABLE_OFFSET_COMMIT": []}


def test_fault_matching_uses_key_type_or_resource_type_to_classify_requested_names() -> None:
    lookup = find_coordinator.FindCoordinatorRequest(key_type=1, coordinator_keys=["a"])
    assert subjects(api.request_struct(ApiKey.FIND_COORDINATOR, 4), lookup, {}) == [{"transactional_id": "a"}]
    resources = [describe_configs.DescribeConfigsResource(kind, "a") for kind in (2, 4, 32)]
    request = describe_configs.DescribeConfigsRequest(resources)
    assert subjects(api.request_struct(ApiKey.DESCRIBE_CONFIGS, 4), request, {}) == [{"topic": "a"}, {}, {"group": "a"}]


def test_a_topic_with_an_unknown_id_is_not_selected_by_any_name() -> None:
    request = fetch.FetchRequest(topics=[fetch.FetchTopic("", UUID(int=999), [fetch.FetchPartition(0)])])
    assert subjects(api.request_struct(ApiKey.FETCH, 17), request, TOPIC_NAMES) == [{"topic": None, "partition": 0}]


def test_injected_metadata_error_affects_only_the_selected_topic() -> None:
    request = metadata.MetadataRequest([metadata.MetadataRequestTopic(name=name) for name in "ab"])
    topics = [metadata.MetadataResponseTopic(name=name, topic_id=topic_id) for topic_id, name in TOPIC_NAMES.items()]
    error = inject_error(ApiKey.METADATA, 12, request, Selector(topic="a"), CODE, TOPIC_NAMES)
    response = merge(
        api.response_struct(ApiKey.METADATA, 12),
        metadata.MetadataResponse(topics=topics, cluster_id="c"),
        error.response,
    )
    assert [(topic.name, topic.error_code) for topic in response.topics] == [("a", CODE), ("b", 0)]
    assert response.cluster_id == "c"


@pytest.mark.parametrize(
    ("request_name", "client_id", "software_name", "expected"),
    [
        ("Metadata", "kcli-cluster", "kcli", True),
        ("Metadata", "kcli", "kcli", False),
        ("Fetch", "broker-12-fetcher-0", "apache-kafka-java", True),
        ("Produce", "broker-1-schemas", "kcli-kafka", True),
        ("Produce", "broker-1", "librdkafka", False),
        ("Produce", "broker-1", "unknown", False),
        ("SaslHandshake", "broker-1", "unknown", True),
        ("SaslHandshake", "broker-1", "librdkafka", False),
        ("SaslHandshake", "broker-1-proxy", "unknown", False),
        ("SaslHandshake", None, "unknown", False),
    ],
)
def test_only_cluster_nodes_and_the_kcli_cluster_command_bypass_fault_injection(
    request_name, client_id, software_name, expected
) -> None:
    assert is_exempt(CLIENT_APIS[request_name], client_id, software_name) == expected
