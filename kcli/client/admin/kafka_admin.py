"""The Admin interface over the Kafka protocol.

Each method is a function of the same name in the module of its subject. That module is imported on the first call,
because a command needs only one or two. `broker_connections.py` sends the requests; `routing.py` chooses the brokers.
"""

from collections.abc import Callable
from functools import partial
from importlib import import_module
from typing import TYPE_CHECKING, Concatenate, Generic, ParamSpec, TypeVar

from kcli.client.admin.routing import Routing

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")


class _LazyModule:
    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, attribute: str) -> object:
        return getattr(import_module(f"kcli.client.admin.{self._name}"), attribute)


if TYPE_CHECKING:
    from kcli.client.admin import (
        acls,
        cluster,
        configs,
        features,
        groups,
        moves,
        offsets,
        quotas,
        shares,
        streams,
        telemetry,
        tokens,
        topics,
        transactions,
    )
    from kcli.client.admin.admin_interface import Admin
    from kcli.client.connection import Connection
else:
    acls = _LazyModule("acls")
    cluster = _LazyModule("cluster")
    configs = _LazyModule("configs")
    features = _LazyModule("features")
    groups = _LazyModule("groups")
    moves = _LazyModule("moves")
    offsets = _LazyModule("offsets")
    quotas = _LazyModule("quotas")
    shares = _LazyModule("shares")
    streams = _LazyModule("streams")
    telemetry = _LazyModule("telemetry")
    tokens = _LazyModule("tokens")
    topics = _LazyModule("topics")
    transactions = _LazyModule("transactions")


class _Method(Generic[Parameters, Result]):
    """A descriptor that imports an admin method's implementation lazily, yet keeps its type signature."""

    def __init__(self, load_function: Callable[[], Callable[Concatenate[Routing, Parameters], Result]]) -> None:
        self.load_function = load_function

    def __get__(self, admin: Routing, owner: type) -> Callable[Parameters, Result]:
        return partial(self.load_function(), admin)


class KafkaAdmin(Routing):
    """Implements `admin_interface.Admin` over the network. The return type of `connect` makes mypy check that."""

    list_topics = _Method(lambda: topics.list_topics)
    describe_topics = _Method(lambda: topics.describe_topics)
    describe_topics_at = _Method(lambda: topics.describe_topics_at)
    describe_topics_by_id = _Method(lambda: topics.describe_topics_by_id)
    create_topics = _Method(lambda: topics.create_topics)
    delete_topics = _Method(lambda: topics.delete_topics)
    create_partitions = _Method(lambda: topics.create_partitions)

    describe_configs = _Method(lambda: configs.describe_configs)
    incremental_alter_configs = _Method(lambda: configs.incremental_alter_configs)
    list_config_resources = _Method(lambda: configs.list_config_resources)

    cluster_id = _Method(lambda: cluster.cluster_id)
    describe_cluster = _Method(lambda: cluster.describe_cluster)
    lacks_cluster_acls = _Method(lambda: cluster.lacks_cluster_acls)
    unregister_broker = _Method(lambda: cluster.unregister_broker)
    unregister_controller = _Method(lambda: cluster.unregister_controller)
    describe_quorum = _Method(lambda: cluster.describe_quorum)
    add_raft_voter = _Method(lambda: cluster.add_raft_voter)
    remove_raft_voter = _Method(lambda: cluster.remove_raft_voter)

    describe_features = _Method(lambda: features.describe_features)
    describe_node_features = _Method(lambda: features.describe_node_features)
    update_features = _Method(lambda: features.update_features)
    api_versions = _Method(lambda: features.api_versions)

    list_partition_reassignments = _Method(lambda: moves.list_partition_reassignments)
    alter_partition_reassignments = _Method(lambda: moves.alter_partition_reassignments)
    elect_leaders = _Method(lambda: moves.elect_leaders)
    describe_log_dirs = _Method(lambda: moves.describe_log_dirs)
    alter_replica_log_dirs = _Method(lambda: moves.alter_replica_log_dirs)

    list_offsets = _Method(lambda: offsets.list_offsets)
    delete_records = _Method(lambda: offsets.delete_records)
    read_records = _Method(lambda: offsets.read_records)
    read_replicas = _Method(lambda: offsets.read_replicas)

    list_groups = _Method(lambda: groups.list_groups)
    describe_groups = _Method(lambda: groups.describe_groups)
    delete_groups = _Method(lambda: groups.delete_groups)
    list_group_offsets = _Method(lambda: groups.list_group_offsets)
    alter_group_offsets = _Method(lambda: groups.alter_group_offsets)
    delete_group_offsets = _Method(lambda: groups.delete_group_offsets)
    remove_group_members = _Method(lambda: groups.remove_group_members)

    describe_share_groups = _Method(lambda: shares.describe_share_groups)
    delete_share_groups = _Method(lambda: shares.delete_share_groups)
    list_share_group_offsets = _Method(lambda: shares.list_share_group_offsets)
    alter_share_group_offsets = _Method(lambda: shares.alter_share_group_offsets)
    delete_share_group_offsets = _Method(lambda: shares.delete_share_group_offsets)

    describe_streams_groups = _Method(lambda: streams.describe_streams_groups)
    delete_streams_groups = _Method(lambda: streams.delete_streams_groups)

    list_transactions = _Method(lambda: transactions.list_transactions)
    describe_transactions = _Method(lambda: transactions.describe_transactions)
    describe_producers = _Method(lambda: transactions.describe_producers)
    abort_transaction = _Method(lambda: transactions.abort_transaction)
    fence_producers = _Method(lambda: transactions.fence_producers)

    describe_client_quotas = _Method(lambda: quotas.describe_client_quotas)
    alter_client_quotas = _Method(lambda: quotas.alter_client_quotas)
    describe_user_scram_credentials = _Method(lambda: quotas.describe_user_scram_credentials)
    alter_user_scram_credentials = _Method(lambda: quotas.alter_user_scram_credentials)

    describe_acls = _Method(lambda: acls.describe_acls)
    create_acls = _Method(lambda: acls.create_acls)
    delete_acls = _Method(lambda: acls.delete_acls)

    create_delegation_token = _Method(lambda: tokens.create_delegation_token)
    renew_delegation_token = _Method(lambda: tokens.renew_delegation_token)
    expire_delegation_token = _Method(lambda: tokens.expire_delegation_token)
    describe_delegation_tokens = _Method(lambda: tokens.describe_delegation_tokens)

    read_telemetry = _Method(lambda: telemetry.read_telemetry)


def connect(connection: "Connection") -> "Admin":
    """Create an Admin. It connects when a method is first called."""
    return KafkaAdmin(connection)
