"""Adding the ACLs that --explain names is sufficient: then nothing is rejected any more."""

from typing import Any
from uuid import UUID

import pytest

from kcli.command_line.explain_rejections import RejectionListener
from kcli.command_line.missing_permissions import MissingPermissions, MissingRight
from kcli_protocol import api as protocol
from kcli_protocol.acls import Operation, Pattern, Permission, Resource
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import rejection, response_of
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.metadata import (
    MetadataRequest,
    MetadataRequestTopic,
    MetadataResponse,
    MetadataResponseTopic,
)
from kcli_server.apis import TABLE, Api, route
from kcli_server.authorization import cluster_rules
from kcli_server.authorization.request_authorizer import RequestAuthorizer
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import AccessControlEntryRecord
from tests.support.sample_data import samples

ANN, HOST, NAME, MAX_ATTEMPTS = "User:ann", "127.0.0.1", "x", 10
AUTHORIZED_APIS = [
    api for api in TABLE.values() if api.permissions not in (cluster_rules.allow_everybody, cluster_rules.nodes_only)
]
UNNAMED = {"streams_group_heartbeat"}  # neither its request nor its response says which topic was denied
# These responses have no field for an authorization error.
WORDLESS = {("describe_log_dirs", 1), ("describe_log_dirs", 2)}


def acl(number: int, need: MissingRight) -> AccessControlEntryRecord:
    resource, operation = Resource[need.kind], Operation[need.operation]
    return AccessControlEntryRecord(
        UUID(int=number), resource, need.name or NAME, Pattern.LITERAL, ANN, "*", operation, Permission.ALLOW
    )


def authorize(api: Api, version: int, guard: RequestAuthorizer, request: Any) -> tuple[Any, bool]:
    """Return the response to ann, without the handler's results, and whether any part of her request was allowed."""
    handler_route = route(api.planes & -api.planes, api.key, version)
    assert handler_route is not None
    try:
        ruling = guard.filter_request(handler_route.permissions, ANN, HOST, api.key, version, api.handler, request)
    except Rejected as error:
        return rejection(api.key, version, request, error.code, error.message), False
    response = response_of(api.key)
    return (response, True) if ruling is None else (ruling.complete_response(response), ruling.request is not None)


@pytest.mark.parametrize("api", AUTHORIZED_APIS, ids=lambda api: api.handler)
def test_adding_the_suggested_acls_gives_access(api: Api) -> None:
    request = samples.request(api.key)
    for version in range(api.versions[0], api.versions[1] + 1):
        acls: dict[UUID, AccessControlEntryRecord] = {}
        guard = RequestAuthorizer(
            lambda acls=acls: Image(offset=1, acls=dict(acls)), [], otherwise=False, creates_topics=True
        )
        decoded = protocol.decode_request(api.key, version, protocol.encode_request(api.key, version, request))
        for _ in range(MAX_ATTEMPTS):
            response, through = authorize(api, version, guard, decoded)
            if response is None or (api.handler, version) in WORDLESS:
                assert not through
                break
            permissions = MissingPermissions("")
            permissions.on_response(api.key, response, lambda decoded=decoded: decoded)
            if not permissions.missing:
                assert through, f"version {version}: refused, and nothing is missing"
                break
            assert api.handler in UNNAMED or all(need.name for need in permissions.missing)
            for number, need in enumerate(permissions.missing, len(acls) + 1):
                acls[UUID(int=number)] = acl(number, need)
        else:
            pytest.fail(f"version {version}: still refused with {[*acls.values()]}")


@pytest.mark.parametrize(
    ("command", "creations", "seen", "needs"),
    [
        ("console-producer", (False, True), True, ["CREATE"]),
        ("console-producer", (False, True), False, ["WRITE", "CREATE"]),
        ("console-consumer", (True, False), True, ["CREATE"]),
        ("console-consumer", (True, False), False, ["READ", "CREATE"]),
    ],
)
def test_denied_topic_auto_creation_reports_missing_create_permission(
    command: str, creations: tuple[bool, bool], seen: bool, needs: list[str]
) -> None:
    permissions = MissingPermissions(command)
    for creates in creations:
        code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION if seen and not creates else ErrorCode.TOPIC_AUTHORIZATION_FAILED
        request = MetadataRequest([MetadataRequestTopic(name="t")], allow_auto_topic_creation=creates)
        permissions.on_response(
            ApiKey.METADATA,
            MetadataResponse(topics=[MetadataResponseTopic(code, "t")]),
            lambda request=request: request,
        )
    assert list(permissions.missing) == [MissingRight(operation, "TOPIC", "t") for operation in needs]


@pytest.mark.parametrize(
    ("topic", "failed", "is_advised"),
    [("orders", False, True), ("__consumer_offsets", False, False), ("__consumer_offsets", True, True)],
)
def test_an_acl_for_an_internal_topic_is_advised_only_after_a_failure(
    topic: str, failed: bool, is_advised: bool
) -> None:
    listener = RejectionListener("doctor")
    listener.on_authentication({})
    listener.findings[MissingRight("DESCRIBE", "TOPIC", topic)] = None
    assert any(f"--topic {topic}" in line for line in listener.lines(failed=failed)) == is_advised
