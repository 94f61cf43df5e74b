"""Distinguishes APIs that a cluster does not offer from real failures.

Services that speak Kafka's protocol lack some APIs, and forbid others to every user. Neither is a fault of the cluster,
and nothing that the user does would change it. A command that can do without the response continues, and exits with 0.
"""

from collections.abc import Iterable, Mapping

from kcli.client.admin import Admin
from kcli.client.model import Topic
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

# Apache Kafka never returns the last two for a query of kcli.
NOT_OFFERED = (ErrorCode.UNSUPPORTED_VERSION, ErrorCode.INVALID_REQUEST, ErrorCode.POLICY_VIOLATION)


def is_not_offered(admin: Admin, failure: Failure) -> bool:
    """Return whether a request failed as unsupported by the cluster, not for a missing ACL or other error."""
    if not isinstance(failure, BrokerError):
        return False
    if failure.code == ErrorCode.CLUSTER_AUTHORIZATION_FAILED:
        try:
            return not admin.lacks_cluster_acls()
        except Failure:
            return False  # the first failure is reported, since its cause remains unknown
    return failure.code in NOT_OFFERED


def require_replicas(topics: Iterable[Topic], consequence: str) -> None:
    """Raise Failure if the cluster does not report the replicas of these topics."""
    if any(not partition.replicas for topic in topics for partition in topic.partitions):
        raise Failure(f"This cluster does not report the replicas of its partitions, so {consequence}.")


def real_failures[Item](admin: Admin, failed: Mapping[Item, BrokerError]) -> dict[Item, BrokerError]:
    """Return the errors in `failed`, except those that only mean that the cluster does not support the request."""
    examples = {error.code: error for error in failed.values()}
    not_offered = {code for code, error in examples.items() if is_not_offered(admin, error)}
    return {item: error for item, error in failed.items() if error.code not in not_offered}
