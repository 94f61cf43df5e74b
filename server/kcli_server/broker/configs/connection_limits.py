"""Connection limits from a node's configs, which may change while it runs.

Source: KIP-402 (max.connections, also per listener), KIP-612 (rates).
"""

from collections.abc import Iterable

from kcli_server.model.configs.effective import BrokerConfig
from kcli_server.model.connection_overrides import OVERRIDES, by_address, overrides
from kcli_server.net.connection_limits import ConnectionLimits

MAX_CONNECTIONS, MAX_RATE = "max.connections", "max.connection.creation.rate"


def limits(config: BrokerConfig, listeners: Iterable[str], max_files: int) -> ConnectionLimits:
    """Return the connection limits that the broker's configs specify.

    `listeners` are the names of this node's listeners. `max_files` is the number of connections that the limit on open
    files allows.
    """

    def number(name: str) -> int:
        value = config.value(name)
        assert isinstance(value, int), name
        return value

    def per_listener(name: str) -> dict[str, int]:
        texts = (
            (listener, next(config.layers(f"listener.name.{listener.lower()}.{name}"), None)) for listener in listeners
        )
        return {listener: int(layer[1]) for listener, layer in texts if layer is not None}

    text = config.value(OVERRIDES)
    assert isinstance(text, str)
    return ConnectionLimits(
        socket_request_max_bytes=number("socket.request.max.bytes"),
        max_connections=number(MAX_CONNECTIONS),
        connections_with_files=max_files,
        max_connections_per_ip=number("max.connections.per.ip"),
        connections_max_idle_ms=number("connections.max.idle.ms"),
        queued_max_request_bytes=number("queued.max.request.bytes"),
        max_connections_per_ip_overrides=by_address(overrides(text)),
        max_connections_of_listener=per_listener(MAX_CONNECTIONS),
        max_connection_creation_rate=number(MAX_RATE),
        max_connection_creation_rate_of_listener=per_listener(MAX_RATE),
    )
