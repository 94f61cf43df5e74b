"""The Admin interface over the Kafka protocol.

Each method is a function of the same name in the module of its subject. That module is imported on the first call,
because a command needs only one or two. `broker_connections.py` sends the requests; `routing.py` chooses the brokers.
"""

from collections.abc import Callable
from functools import partial
from importlib import import_module
from typing import Any

from kcli.client.admin import admin_interface
from kcli.client.admin.routing import Routing
from kcli.client.connection import Connection

# A test checks that the functions of each module have the signatures of its interface, with the types.
MODULES = {
    "acls": admin_interface.AclCalls,
    "cluster": admin_interface.ClusterCalls,
    "configs": admin_interface.ConfigCalls,
    "features": admin_interface.FeatureCalls,
    "groups": admin_interface.GroupCalls,
    "moves": admin_interface.MoveCalls,
    "offsets": admin_interface.OffsetCalls,
    "quotas": admin_interface.QuotaCalls,
    "shares": admin_interface.ShareGroupCalls,
    "streams": admin_interface.StreamsGroupCalls,
    "telemetry": admin_interface.TelemetryCalls,
    "tokens": admin_interface.TokenCalls,
    "topics": admin_interface.TopicCalls,
    "transactions": admin_interface.TransactionCalls,
}


class KafkaAdmin(Routing):
    def __getattr__(self, method: str) -> Callable[..., Any]:
        for module, interface in MODULES.items():
            if callable(vars(interface).get(method)):
                return partial(getattr(import_module(f"kcli.client.admin.{module}"), method), self)
        raise AttributeError(method)


def connect(connection: Connection) -> admin_interface.Admin:
    """Create an Admin. It connects when a method is first called."""
    return KafkaAdmin(connection)
