"""AccessCheck: whether the sender of a request may do something. Each rejection is written to the audit log.

Allowed operations are logged at level DEBUG, and only once for requests that a client repeats.
Source: KIP-11; the lines are those of Kafka's authorizer, so that tools which read them keep working.
"""

import logging

from kcli_protocol.acls import CLUSTER_NAME, Operation, Resource
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.values import value_class
from kcli_server.metadata.authorizer import AuthorizationResult, StandardAuthorizer
from kcli_server.metadata.image import Image

audit = logging.getLogger("kcli_server.authorizer")
ERROR_CODES = {
    Resource.TOPIC: ErrorCode.TOPIC_AUTHORIZATION_FAILED,
    Resource.GROUP: ErrorCode.GROUP_AUTHORIZATION_FAILED,
    Resource.CLUSTER: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
    Resource.TRANSACTIONAL_ID: ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}


ALTER_CONFIGS = (ApiKey.ALTER_CONFIGS, ApiKey.INCREMENTAL_ALTER_CONFIGS)
WITHOUT_MESSAGE = (
    ApiKey.PRODUCE,
    ApiKey.CREATE_PARTITIONS,
    ApiKey.DESCRIBE_CLIENT_QUOTAS,
    ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    ApiKey.CONSUMER_GROUP_HEARTBEAT,
    ApiKey.SHARE_GROUP_HEARTBEAT,
    ApiKey.SHARE_FETCH,
    ApiKey.SHARE_ACKNOWLEDGE,
    ApiKey.STREAMS_GROUP_HEARTBEAT,
)


def rejection_message(code: ErrorCode, api_key: int) -> str | None:
    """Kafka's message for an authorization error, in responses that have a field for it."""
    if api_key in WITHOUT_MESSAGE or (api_key in ALTER_CONFIGS and code is ErrorCode.CLUSTER_AUTHORIZATION_FAILED):
        return None
    resource = code.name.removesuffix("_AUTHORIZATION_FAILED").capitalize().replace("_", " ")
    return "Authorization failed." if api_key == ApiKey.CREATE_TOPICS else f"{resource} authorization failed."


@value_class
class AccessCheck:
    """Checks the ACLs for one request, given its principal, host and API, and the current metadata image.

    silent  whether to skip audit logging, for a trial check of whether the whole request is allowed
    """

    authorizer: StandardAuthorizer
    image: Image
    principal: str
    host: str
    api_key: int
    api_version: int
    api_name: str
    creates_topics: bool = False  # auto.create.topics.enable
    silent: bool = False

    def allows(self, operation: Operation, resource: Resource, name: str) -> bool:
        """Return whether the client may perform an operation, without audit logging. Used to filter listings."""
        return self.authorizer.allows(self.principal, self.host, operation, resource, name)

    def authorize(self, operation: Operation, resource: Resource, name: str, count: int = 1) -> bool:
        """Return whether the client may perform an operation on a resource, and write the result to the audit log.

        `count` is how many times the resource occurs in the request.
        """
        result = self.authorizer.authorize(self.principal, self.host, operation, resource, name)
        if not self.silent and (not result.allowed or audit.isEnabledFor(logging.DEBUG)):
            self._log(result, operation, resource, name, count)
        return result.allowed

    def require(self, operation: Operation, resource: Resource, name: str) -> None:
        """Raise Rejected for the whole request unless the client may perform this operation on the resource."""
        if not self.authorize(operation, resource, name):
            raise Rejected(ERROR_CODES[resource], rejection_message(ERROR_CODES[resource], self.api_key))

    def allows_on_cluster(self, *operations: Operation) -> bool:
        """Return whether the client may perform any of `operations` on the cluster, without audit logging."""
        return any(self.allows(operation, Resource.CLUSTER, CLUSTER_NAME) for operation in operations)

    def require_on_cluster(self, *operations: Operation) -> None:
        """Raise Rejected(CLUSTER_AUTHORIZATION_FAILED) unless any of `operations` is allowed on the cluster."""
        if not self.allows_on_cluster(*operations) and not self.authorize(
            operations[0], Resource.CLUSTER, CLUSTER_NAME
        ):
            code = ErrorCode.CLUSTER_AUTHORIZATION_FAILED
            raise Rejected(code, rejection_message(code, self.api_key))

    def allowed_operations(self, operation_bits: int, resource: Resource, name: str) -> int:
        """Filter an authorized-operations bit field by the client's ACLs. A negative value (not requested) is kept."""
        if operation_bits < 0:
            return operation_bits
        return sum(
            1 << operation
            for operation in Operation
            if operation_bits >> operation & 1 and self.allows(operation, resource, name)
        )

    def _log(
        self, result: AuthorizationResult, operation: Operation, resource: Resource, name: str, count: int
    ) -> None:
        audit.log(
            logging.DEBUG if result.allowed else logging.INFO,
            "Principal = %s is %s operation = %s from host = %s on resource = %s:LITERAL:%s for request = %s with "
            "resourceRefCount = %d based on rule %s",
            self.principal, "Allowed" if result.allowed else "Denied", operation.name, self.host,
            resource.name.title().replace("_", ""), name,
            "".join(word[:1].upper() + word[1:] for word in self.api_name.split("_")), count, result,
        )  # fmt: skip
