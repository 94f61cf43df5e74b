"""The listeners of a node: which APIs each serves, how clients authenticate, and the connection limits.

Ports are bound before the node writes anything, so that a port in use is noticed in time. Connections that arrive
before the node is ready are closed.
"""

from collections.abc import Callable

from kcli_server import apis, authentication
from kcli_server.broker.broker import Broker
from kcli_server.broker.configs import connection_limits
from kcli_server.broker.configs.listener_security import ListenerSecurity
from kcli_server.config import NodeConfig
from kcli_server.metadata.metadata_records import EndPoint
from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.listener_config import Listener
from kcli_server.net import advertised_addresses
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import ConnectionPeer, Disconnect, Service
from kcli_server.ports import Listening, Network


class CannotListen(OSError):
    """A listener's port cannot be bound. The message is for the user."""


class Listeners:
    """Opens a node's ports, and gives each new connection the service that handles its requests.

    The controller listeners open before the broker listeners, because a node is not ready without a quorum.

    serves     which of the two kinds accept connections now: apis.CONTROLLER, apis.BROKER
    intercept  a hook that may give a client of a broker listener another service, for example to inject faults
    """

    def __init__(
        self, config: NodeConfig, network: Network, security: ListenerSecurity, broker: Broker, max_connections: int
    ) -> None:
        """Set up the node's listeners, without binding their ports yet.

        `max_connections` is the hard limit that follows from the open file limit, regardless of the configs.
        """
        self._config = config
        self._network = network
        self._entrances = security
        self._broker = broker
        self._most_connections = max_connections
        limits = self._limits(broker.configs)
        self._registries = {
            plane: ConnectionRegistry(limits, broker.quotas.seconds_to_hold) for plane in (apis.BROKER, apis.CONTROLLER)
        }
        self._listening: dict[str, Listening] = {}
        self.serves: set[int] = set()
        self.intercept: Callable[[Service], Service] = lambda service: service

    async def open(self) -> None:
        """Bind all ports. Raises CannotListen."""
        for listener in self._config.listeners:
            try:
                self._listening[listener.name] = await listen(
                    self._network, self._options(listener), listener.host, listener.port
                )
            except OSError as e:
                where = f"{listener.name}://{listener.host}:{listener.port}"
                raise CannotListen(f"Cannot listen on {where}: {e.strerror or e}.") from e

    def _options(self, listener: Listener) -> ConnectionOptions:
        """How connections of this listener are served."""
        controllers, inter_broker = self._config.controller_listener_names, self._config.inter_broker_listener_name
        is_separate = sum(candidate.name not in controllers for candidate in self._config.listeners) > 1
        plane = apis.CONTROLLER if listener.name in controllers else apis.BROKER
        access = self._entrances.access(listener.name)

        def serve(peer: ConnectionPeer) -> Service:
            if plane not in self.serves:
                return _reject_until_ready
            service = authentication.service(self._broker, peer, listener.name, plane, access)
            return self.intercept(service) if plane == apis.BROKER else service

        return ConnectionOptions(
            self._registries[plane],
            serve,
            self._broker.staged_writes.flush,
            listener=listener.name,
            protected=is_separate and listener.name == inter_broker,
            tls=self._entrances.context(listener.name),
        )

    @property
    def registries(self) -> tuple[ConnectionRegistry, ...]:
        return tuple(self._registries.values())

    @property
    def addresses(self) -> list[str]:
        """NAME://host:port of each listener, with the port that it got."""
        return [
            f"{listener.name}://{listener.host or 'localhost'}:{self._listening[listener.name].port}"
            for listener in self._config.listeners
            if listener.name in self._listening
        ]

    def end_points(self) -> dict[str, EndPoint]:
        """The addresses that this node registers, with the actual port where port 0 was configured."""
        advertised = advertised_addresses.advertised_listeners(self._config, self._network)
        return {
            name: EndPoint(
                name, address.host, address.port or self._listening[address.name].port, address.security_protocol
            )
            for name, address in advertised.items()
        }

    def follow(self, config: BrokerConfig) -> None:
        """Apply changed configs. New limits also apply to open connections, which may be the reason for the change."""
        limits = self._limits(config)
        for registry in self._registries.values():
            registry.limits = limits
        self._entrances.reload_stores(config)

    def _limits(self, config: BrokerConfig) -> ConnectionLimits:
        names = (listener.name for listener in self._config.listeners)
        return connection_limits.limits(config, names, self._most_connections)

    def close(self) -> None:
        for listening in self._listening.values():
            listening.close()
        for registry in self._registries.values():
            registry.close_all()


def _reject_until_ready(frame: memoryview) -> None:
    raise Disconnect  # without a reason, so that nothing is logged: clients try again
