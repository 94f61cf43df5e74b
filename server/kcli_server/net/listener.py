"""Accepting the connections of one listener."""

import asyncio

from kcli_server.net.connection import Connection, ConnectionOptions
from kcli_server.ports import Listening, Network, Tls


async def listen(network: Network, options: ConnectionOptions, host: str, port: int) -> Listening:
    """Accept connections on an address. Raises OSError if it is in use, or belongs to another machine."""

    def make_connection() -> asyncio.BaseProtocol:
        return Connection(options)

    def count_failure() -> None:
        options.registry.failed_handshakes[options.listener] += 1

    tls = None if options.tls is None else Tls(options.tls, options.registry.complain, count_failure)
    return await network.listen(make_connection, host, port, tls)
