"""Which cluster a command connects to, with which settings and login.

`target` chooses the cluster; `contexts` has the clusters that a user has named, and `marks` their protection;
`cluster_pin` notices another cluster at its address; `broker_wait` waits for one that is starting; `properties` reads
settings; `sasl` logs in.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from kcli.client.connection.cluster_pin import ClusterPin

if TYPE_CHECKING:
    from kcli.client.connection.broker_wait import BrokerWait

Address = tuple[str, int]


class Connection(NamedTuple):
    """The bootstrap servers of a client, its settings (Kafka's names, text values), and the context that gave them.

    pin   is shared by all clients of this connection and of its copies; None: each client has its own
    wait  is shared, too; None: a client fails at once if no broker answers
    """

    bootstrap: tuple[Address, ...]
    settings: Mapping[str, str]
    context: str | None = None
    pin: ClusterPin | None = None
    wait: "BrokerWait | None" = None

    @property
    def named(self) -> str:
        """The addresses as a user writes them."""
        return ",".join(f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port in self.bootstrap)
