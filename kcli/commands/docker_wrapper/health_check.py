"""kcli docker-wrapper health: the container's health check."""

import click

from kcli.command_line import argparse4j
from kcli.errors import Failure


@click.command(cls=argparse4j.Tool, examples="kcli docker-wrapper health")
def health() -> None:
    """Check whether the container's node responds; the exit code is 1 if it does not."""
    from kcli.cluster import ports, servers  # slow to import, and not needed to start a container
    from kcli.server_files import storage as files

    running = servers.recorded_servers()
    if not running:
        raise Failure("No node is running here.")
    for server in running:
        listener = files.first_listener(server.config, {})
        responds = ports.responds_to_api_versions if listener.name.endswith("PLAINTEXT") else ports.accepts_connections
        if not responds(listener.host, listener.port):
            raise Failure(f"Node {server.node} does not respond at {listener.host}:{listener.port}.")
