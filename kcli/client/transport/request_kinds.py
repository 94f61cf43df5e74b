"""Lists the read-only requests. Every other request, even of an API that is added later, needs the guard's approval."""

from kcli import guard
from kcli.client.connection import Connection

READING = frozenset({
    "ApiVersions", "SaslHandshake", "SaslAuthenticate", "Metadata", "DescribeCluster", "DescribeQuorum",
    "Fetch", "ListOffsets", "OffsetForLeaderEpoch", "DescribeTopicPartitions", "DescribeLogDirs", "GetReplicaLogInfo",
    "ListPartitionReassignments", "DescribeConfigs", "ListConfigResources",
    "ListGroups", "DescribeGroups", "ConsumerGroupDescribe", "ShareGroupDescribe", "StreamsGroupDescribe",
    "OffsetFetch", "DescribeShareGroupOffsets",
    "ListTransactions", "DescribeTransactions", "DescribeProducers",
    "DescribeAcls", "DescribeClientQuotas", "DescribeUserScramCredentials", "DescribeDelegationToken", "ReadTelemetry",
    # The first FindCoordinator request creates the coordinators' topic: see `Routing.query_coordinators`.
    "FindCoordinator",
})  # fmt: skip


def only_reads(api_name: str, request: object = None) -> bool:
    """Return whether a request is read-only. If `request` is None, decide by the API name alone."""
    if getattr(request, "allow_auto_topic_creation", False):
        return False
    return api_name in READING or bool(getattr(request, "validate_only", False))


def approve_request(connection: Connection, api_name: str, request: object = None) -> None:
    """Check that a request may change the cluster, unless it is read-only. Raises ChangeNotAllowed."""
    if not only_reads(api_name, request):
        guard.approve_change(connection)
