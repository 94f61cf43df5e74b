"""The limit of connections to the monitor's page."""

import asyncio
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
import uvicorn
from starlette.responses import PlainTextResponse

from kcli.monitor.connections import MAX_CONNECTIONS
from kcli.monitor.server import server_configs

REQUEST = b"GET / HTTP/1.1\r\nhost: here\r\nconnection: close\r\n\r\n"


@asynccontextmanager
async def running_server() -> AsyncIterator[int]:
    """Run a server with one page, and yield its port."""
    listener = socket.create_server(("127.0.0.1", 0))
    server = uvicorn.Server(server_configs(PlainTextResponse("the page")))
    serving = asyncio.create_task(server.serve([listener]))
    try:
        yield listener.getsockname()[1]
    finally:
        server.should_exit = True
        await serving


@pytest.mark.parametrize("sent", [b"", REQUEST[:20]])
def test_idle_connections_do_not_block_new_ones(sent: bytes) -> None:
    async def response() -> bytes:
        async with running_server() as port:
            idle = [await asyncio.open_connection("127.0.0.1", port) for _ in range(MAX_CONNECTIONS + 10)]
            for _, writer in idle:
                writer.write(sent)
            reader, writer = await asyncio.open_connection("127.0.0.1", port)
            writer.write(REQUEST)
            result = await reader.read()
            for _, connection in (*idle, (reader, writer)):
                connection.close()
            return result

    assert asyncio.run(response()).startswith(b"HTTP/1.1 200")
