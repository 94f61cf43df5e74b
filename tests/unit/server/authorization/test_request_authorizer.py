"""Access is denied by default: without permissions no API returns data. The tests cover every API."""

import logging
from typing import Any
from uuid import UUID

import pytest

from kcli_protocol.acls import Operation, Pattern, Permission, Resource
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import Rejected
from kcli_protocol.messages.metadata import (
    MetadataRequest,
    MetadataRequestTopic,
    MetadataResponse,
    MetadataResponseTopic,
)
from kcli_protocol.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from kcli_server.apis import CONTROLLER, TABLE, route
from kcli_server.authorization import access_check, cluster_rules, topic_rules
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import AccessControlEntryRecord
from tests.support.sample_data import samples

# A principal without permissions may still connect and authenticate, and gets responses without what it may not see.
FREE = {"api_versions", "sasl_handshake", "sasl_authenticate", "get_telemetry_subscriptions", "push_telemetry"}
FREE |= {"renew_delegation_token", "expire_delegation_token"}  # a token itself determines who may change it
LEFT_OUT = {"metadata", "describe_cluster", "list_groups", "list_transactions", "describe_delegation_token"}
HANDLERS = [(api, api.handler) for api in TABLE.values()] + [
    (api, api.controller_handler) for api in TABLE.values() if api.controller_handler and api.planes & CONTROLLER
]


def permissions(api: Any, handler: str, version: int) -> Any:
    handler_route = route(
        CONTROLLER if handler == api.controller_handler else api.planes & -api.planes, api.key, version
    )
    assert handler_route is not None
    assert handler_route.name == handler
    return handler_route.permissions


@pytest.mark.parametrize(("api", "handler"), HANDLERS, ids=[handler for _, handler in HANDLERS])
def test_a_principal_without_permissions_gets_no_data(api: Any, handler: str) -> None:
    request = samples.request(api.key)
    guard = RequestAuthorizer(lambda: Image(offset=1), ["User:root"], otherwise=False, creates_topics=True)
    for version in range(api.versions[0], api.versions[1] + 1):
        try:
            ruling = guard.filter_request(
                permissions(api, handler, version), "User:nobody", "127.0.0.1", api.key, version, handler, request
            )
        except Rejected:
            continue
        if handler in FREE:
            assert ruling is None
        elif handler in LEFT_OUT:
            assert ruling is not None
        else:
            assert ruling is not None, f"version {version}"
            assert ruling.request is None, f"version {version}"


@pytest.mark.parametrize(("api", "handler"), HANDLERS, ids=[handler for _, handler in HANDLERS])
def test_a_super_user_is_always_allowed(api: Any, handler: str) -> None:
    request = samples.request(api.key)
    guard = RequestAuthorizer(lambda: Image(offset=1), ["User:root"], otherwise=False, creates_topics=True)
    for version in range(api.versions[0], api.versions[1] + 1):
        ruling = guard.filter_request(
            permissions(api, handler, version), "User:root", "127.0.0.1", api.key, version, handler, request
        )
        assert ruling is None or ruling.request is not None


def test_only_super_users_are_allowed_before_metadata_is_loaded() -> None:
    guard = RequestAuthorizer(Image, ["User:root"], otherwise=True, creates_topics=True)
    assert not guard.passes_unchanged(
        cluster_rules.require_on_cluster(Operation.ALTER),
        "User:ann",
        "h",
        ApiKey.UPDATE_FEATURES,
        0,
        "update_features",
        None,
    )
    assert guard.passes_unchanged(
        cluster_rules.require_on_cluster(Operation.ALTER),
        "User:root",
        "h",
        ApiKey.UPDATE_FEATURES,
        0,
        "update_features",
        None,
    )


@pytest.mark.parametrize("wanted", [None, ["seen-1", "seen-2", "hidden-1", "hidden-2"]])
def test_acls_filter_a_metadata_response_the_same_way_if_it_is_built_incrementally(wanted: list[str] | None) -> None:
    entry = AccessControlEntryRecord(
        UUID(int=1), Resource.TOPIC, "seen-", Pattern.PREFIXED, "User:ann", "*", Operation.DESCRIBE, Permission.ALLOW
    )
    guard = RequestAuthorizer(
        lambda: Image(offset=1, acls={entry.id: entry}), [], otherwise=False, creates_topics=False
    )
    request = MetadataRequest(None if wanted is None else [MetadataRequestTopic(name=name) for name in wanted])
    ruling = guard.filter_request(
        permissions(TABLE[ApiKey.METADATA], "metadata", 12), "User:ann", "h", ApiKey.METADATA, 12, "metadata", request
    )
    assert ruling is not None
    assert ruling.complete_portion is not None
    visible_topics = (
        ["seen-1", "hidden-1", "seen-2"] if wanted is None else [topic.name for topic in ruling.request.topics]
    )
    topics = [MetadataResponseTopic(0, name, topic_authorized_operations=-1) for name in visible_topics]
    response = ruling.complete_response(MetadataResponse(topics=topics, cluster_id="c"))
    parts = [ruling.complete_portion(MetadataResponse(topics=[topic], cluster_id="c")) for topic in topics]
    last = ruling.complete_response(MetadataResponse(topics=[], cluster_id="c"))
    assert [topic for part in (*parts, last) for topic in part.topics] == response.topics
    assert [topic.name for topic in response.topics] == (wanted or ["seen-1", "seen-2"])


def test_the_audit_log_counts_partitions_like_apache_kafka(caplog: pytest.LogCaptureFixture) -> None:
    """Allowed operations are logged at level DEBUG."""
    entry = AccessControlEntryRecord(
        UUID(int=1), Resource.TOPIC, "a", Pattern.LITERAL, "User:ann", "*", Operation.ALL, Permission.ALLOW
    )
    guard = RequestAuthorizer(
        lambda: Image(offset=1, acls={entry.id: entry}), [], otherwise=False, creates_topics=False
    )
    partitions = [PartitionProduceData(index) for index in range(3)]
    request = ProduceRequest(
        topic_data=[
            TopicProduceData("a", partition_data=partitions),
            TopicProduceData("b", partition_data=partitions[:1]),
        ]
    )
    with caplog.at_level(logging.DEBUG, access_check.audit.name):
        guard.filter_request(topic_rules.produce, "User:ann", "10.0.0.7", ApiKey.PRODUCE, 9, "produce", request)
    start = (
        "Principal = User:ann is {} operation = WRITE from host = 10.0.0.7 on resource = Topic:LITERAL:{} for request"
    )
    acl = (
        "MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=a, patternType=LITERAL, principal=User:ann, "
        "host=*, operation=ALL, permissionType=ALLOW])"
    )
    assert caplog.messages == [
        f"{start.format('Allowed', 'a')} = Produce with resourceRefCount = 3 based on rule {acl}",
        f"{start.format('Denied', 'b')} = Produce with resourceRefCount = 1 based on rule DefaultDeny",
    ]
