"""Which cluster a command connects to, with which configs and credentials.

`target` chooses the cluster; `contexts` has the clusters that a user has named, and `marks` their protection;
`cluster_pin` detects a different cluster at the same address; `broker_wait` waits for a cluster that is starting;
`properties` reads configs; `routes` has proxies and replaced addresses; `kubectl` reads Secrets; `sasl` authenticates,
and warns of what `ignored_options` finds.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

from kcli.client.connection.cluster_pin import ClusterPin
from kcli.client.connection.routes import Address as Address
from kcli.client.connection.routes import Route, format_address
from kcli.errors import few_of

if TYPE_CHECKING:
    from kcli.client.connection.broker_wait import BrokerWait


class Connection(NamedTuple):
    """How a client connects: bootstrap servers, client configs, and the saved context that they came from.

    pin           the expected cluster id, shared by all clients of this connection; None: each client keeps its own
    wait          the shared timeout for reaching a first broker; None: a client fails at once if no broker responds
    limits_calls  whether default.api.timeout.ms also ends an admin call whose responses are still arriving
    """

    bootstrap: tuple[Address, ...]
    configs: Mapping[str, str]
    context: str | None = None
    pin: ClusterPin | None = None
    wait: BrokerWait | None = None
    limits_calls: bool = False

    @property
    def named(self) -> str:
        """The bootstrap servers in the form host:port,host:port."""
        return ",".join(map(format_address, self.bootstrap))

    @property
    def briefly_named(self) -> str:
        """The first bootstrap servers, for a notice: `doctor` uses all brokers as bootstrap servers."""
        return few_of([*map(format_address, self.bootstrap)], ",")

    @property
    def description(self) -> str:
        """The bootstrap servers and the proxy, for people."""
        return self.route.name_of(self.named)

    @property
    def route(self) -> Route:
        return Route(self.configs)

    @property
    def direct_bootstrap(self) -> tuple[Address, ...]:
        """The bootstrap servers that this machine resolves itself. Behind a proxy, localhost is another machine."""
        return tuple(filter(self.route.is_direct, self.bootstrap))
