"""Makes a new min.insync.replicas in the nodes' files take effect. `kcli cluster` and `kcli hosts` share this.

A cluster with eligible leader replicas stores the value of its first start as a dynamic default, which overrides them.
Source: KIP-966.
"""

from collections.abc import Sequence

from kcli.client.model import ConfigChange, ConfigResource
from kcli.client.model.nodes import LocalNode
from kcli.client.model.results import require
from kcli.cluster.cluster_health import connect
from kcli.errors import Failure
from kcli.printing import print_message
from kcli.topics.plan.selection import MIN_ISR

_DEFAULTS = ConfigResource("broker", "")


def dynamic_default(nodes: Sequence[LocalNode]) -> str | None:
    """Return the cluster's dynamic default, or None if it has none. Raises Unreachable, BrokerError."""
    with connect(_brokers(nodes)) as admin:
        entries = require(admin.describe_configs([_DEFAULTS])[_DEFAULTS])
    return next((entry.value for entry in entries if entry.name == MIN_ISR), None)


def replace_default(nodes: Sequence[LocalNode], value: str) -> None:
    """Give the dynamic default this value, if the cluster has one. Raises Unreachable, BrokerError."""
    old_value = dynamic_default(nodes)
    if old_value in (None, value):
        return
    with connect(_brokers(nodes)) as admin:
        require(admin.incremental_alter_configs({_DEFAULTS: [ConfigChange(MIN_ISR, value)]})[_DEFAULTS])
    print_message(f"Changed the cluster's dynamic default of {MIN_ISR} from {old_value} to {value}.")


def not_applied(value: str, error: Failure) -> str:
    return f"{MIN_ISR}={value} may have no effect, as a dynamic default can override it: {error.message.rstrip('.')}."


def _brokers(nodes: Sequence[LocalNode]) -> list[LocalNode]:
    return [node for node in nodes if node.port is not None]
