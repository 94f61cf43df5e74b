"""The data plane alone, as a process: `python -m benchmarks.data_plane_server DIR` prints its port and serves."""

import asyncio
import sys

import uvloop

from kcli.printing import print_result
from kcli_server import apis, authentication
from kcli_server.log.os_disk import OsDisk
from kcli_server.net.connection import ConnectionOptions
from kcli_server.net.connection_limits import ConnectionLimits
from kcli_server.net.connection_registry import ConnectionRegistry
from kcli_server.net.listener import listen
from kcli_server.net.service import ConnectionPeer, Service
from kcli_server.net.tcp_network import TcpNetwork
from kcli_server.system_ports import SystemClock, SystemRng
from tests.support.server_parts.data_plane import LISTENER, DataPlane


async def serve(directory: str) -> None:
    plane = DataPlane(OsDisk(), SystemClock(), SystemRng(), dirs=(directory,), bench=4)

    def serve(peer: ConnectionPeer) -> Service:
        return authentication.service(plane.broker, peer, LISTENER, apis.BROKER)

    terms = ConnectionOptions(ConnectionRegistry(ConnectionLimits()), serve, plane.broker.staged_writes.flush)
    listening = await listen(TcpNetwork(), terms, "127.0.0.1", 0)
    print_result(str(listening.port))
    sys.stdout.flush()
    await asyncio.Event().wait()


if __name__ == "__main__":
    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        runner.run(serve(sys.argv[1]))
