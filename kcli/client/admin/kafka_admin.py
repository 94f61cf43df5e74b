"""The Admin interface over the Kafka protocol: a table of its methods.

Each is a function of the same name in the module of its subject, imported when it is first called: a command needs only
one or two. `broker_connections.py` sends the requests, `routing.py` chooses the brokers.
"""

from collections.abc import Callable
from functools import partial
from importlib import import_module
from typing import TYPE_CHECKING, Any, cast

from kcli.client.admin.routing import Routing

if TYPE_CHECKING:
    from kcli.client.admin.admin_interface import Admin
    from kcli.client.connection import Connection

CALLS = {
    "topics": (
        "list_topics",
        "describe_topics",
        "describe_topics_at",
        "describe_topics_by_id",
        "create_topics",
        "delete_topics",
        "create_partitions",
    ),
    "configs": ("describe_configs", "incremental_alter_configs", "list_config_resources"),
    "cluster": (
        "cluster_id",
        "describe_cluster",
        "lacks_cluster_acls",
        "unregister_broker",
        "unregister_controller",
        "describe_quorum",
        "add_raft_voter",
        "remove_raft_voter",
    ),
    "features": ("describe_features", "update_features", "api_versions"),
    "moves": (
        "list_partition_reassignments",
        "alter_partition_reassignments",
        "elect_leaders",
        "describe_log_dirs",
        "alter_replica_log_dirs",
    ),
    "offsets": ("list_offsets", "delete_records", "read_records", "read_replicas"),
    "groups": (
        "list_groups",
        "describe_groups",
        "delete_groups",
        "list_group_offsets",
        "alter_group_offsets",
        "delete_group_offsets",
        "remove_group_members",
    ),
    "shares": (
        "describe_share_groups",
        "delete_share_groups",
        "list_share_group_offsets",
        "alter_share_group_offsets",
        "delete_share_group_offsets",
    ),
    "streams": ("describe_streams_groups", "delete_streams_groups"),
    "transactions": (
        "list_transactions",
        "describe_transactions",
        "describe_producers",
        "abort_transaction",
        "fence_producers",
    ),
    "quotas": (
        "describe_client_quotas",
        "alter_client_quotas",
        "describe_user_scram_credentials",
        "alter_user_scram_credentials",
    ),
    "acls": ("describe_acls", "create_acls", "delete_acls"),
    "tokens": (
        "create_delegation_token",
        "renew_delegation_token",
        "expire_delegation_token",
        "describe_delegation_tokens",
    ),
    "telemetry": ("read_telemetry",),
}
SUBJECTS = {call: subject for subject, calls in CALLS.items() for call in calls}


class KafkaAdmin(Routing):
    """Implements kcli.client.admin.admin_interface.Admin over the network."""

    def __getattr__(self, call: str) -> Callable[..., Any]:
        if call not in SUBJECTS:
            raise AttributeError(f"the Admin port has no call {call}")
        return partial(getattr(import_module(f"kcli.client.admin.{SUBJECTS[call]}"), call), self)


def connect(connection: "Connection") -> "Admin":
    """Create an Admin. It connects when a method is first called."""
    return cast("Admin", KafkaAdmin(connection))
