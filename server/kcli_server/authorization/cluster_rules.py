"""Authorization rules for requests about the whole cluster, its nodes, and configs."""

from dataclasses import replace
from typing import Any

from kcli_protocol.acls import CLUSTER_NAME, Operation, Resource
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.alter_replica_log_dirs import (
    AlterReplicaLogDirPartitionResult,
    AlterReplicaLogDirTopicResult,
)
from kcli_server.authorization.access_check import ERROR_CODES, AccessCheck
from kcli_server.authorization.filtered_request import (
    AuthorizationRule,
    FilteredRequest,
    append_entries,
    remove_rejected_entries,
)
from kcli_server.model.configs.definition import ResourceType

# The resource that the configs of these types belong to; all others belong to the cluster.
CONFIGURED = {ResourceType.TOPIC: Resource.TOPIC, ResourceType.GROUP: Resource.GROUP}


def require_on_cluster(*operations: Operation) -> AuthorizationRule:
    """A rule that requires one of these operations on the cluster."""

    def rule(access: AccessCheck, request: Any) -> None:
        access.require_on_cluster(*operations)

    return rule


nodes_only = require_on_cluster(Operation.CLUSTER_ACTION)


def allow_everybody(access: AccessCheck, request: Any) -> None:
    """Allow a request that needs no permission."""


def alter_replica_log_dirs(access: AccessCheck, request: Any) -> FilteredRequest | None:
    """Require ALTER on the cluster; otherwise fail each partition.

    The request lists partitions by directory, but the response lists them by topic.
    """
    if access.allows_on_cluster(Operation.ALTER):
        return None
    access.authorize(Operation.ALTER, Resource.CLUSTER, CLUSTER_NAME)
    code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
    results = [
        AlterReplicaLogDirTopicResult(
            topic.name, [AlterReplicaLogDirPartitionResult(index, code) for index in topic.partitions]
        )
        for directory in request.dirs
        for topic in directory.topics
    ]
    return FilteredRequest(None, append_entries("results", results))


def require_on_configs(operation: Operation) -> AuthorizationRule:
    """A rule that requires an operation on each resource whose configs are described or changed."""

    def rule(access: AccessCheck, request: Any) -> FilteredRequest | None:
        def check(entry: Any) -> ErrorCode | None:
            resource = CONFIGURED.get(entry.resource_type, Resource.CLUSTER)
            name = CLUSTER_NAME if resource is Resource.CLUSTER else entry.resource_name
            return None if access.authorize(operation, resource, name) else ERROR_CODES[resource]

        return remove_rejected_entries(access, request, "resources", check)

    return rule


def describe_cluster(access: AccessCheck, request: Any) -> FilteredRequest:
    def complete(response: Any) -> Any:
        operations = response.cluster_authorized_operations
        is_visible = operations < 0 or access.allows_on_cluster(Operation.DESCRIBE)
        allowed = access.allowed_operations(operations, Resource.CLUSTER, CLUSTER_NAME) if is_visible else 0
        return replace(response, cluster_authorized_operations=allowed)

    return FilteredRequest(request, complete)
