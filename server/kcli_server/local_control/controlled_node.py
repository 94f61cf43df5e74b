"""A node of a local cluster: it follows the files in its directory, and carries out the commands of `kcli cluster`.

To add a command, write a coroutine that takes the running node and the command's arguments by name, and add it to
NODE_COMMANDS. `kcli/cluster/node_commands.py` sends it.
"""

import asyncio
import logging
import os
import signal
from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.interception import releases
from kcli_server.local_control import leader_commands, log_cleanup, metadata_sync, partition_progress, resetting
from kcli_server.local_control.command_channel import CommandChannel
from kcli_server.local_control.interceptor import Interceptor
from kcli_server.model import cluster_directory
from kcli_server.model.cluster_directory import BLOCKED_ADDRESSES, COMMANDS, FINISH_FAULTS, RELOAD
from kcli_server.net.partitioned_network import PartitionedNetwork
from kcli_server.node import CannotStart, Node
from kcli_server.ports import Network

NODE_COMMANDS: Mapping[str, Callable[..., Awaitable[object]]] = {
    cluster_directory.METADATA_OFFSET: metadata_sync.metadata_offset,
    cluster_directory.CATCH_UP: metadata_sync.catch_up,
    cluster_directory.RESET_METADATA: resetting.reset_metadata,
    cluster_directory.FINISH_RESET: resetting.finish_reset,
    cluster_directory.LED_PARTITIONS: log_cleanup.led_partitions,
    cluster_directory.COMPACT: log_cleanup.compact,
    cluster_directory.APPLY_RETENTION: log_cleanup.apply_retention,
    cluster_directory.END_OFFSETS: partition_progress.end_offsets,
    cluster_directory.FINISHED_OFFSETS: partition_progress.finished_offsets,
    cluster_directory.DESCRIBE_LEADERS: leader_commands.describe_leaders,
    cluster_directory.MOVE_LEADER: leader_commands.move_leader,
    cluster_directory.CREATE_INTERNAL_TOPIC: leader_commands.create_internal_topic,
}


class ControlledNode:
    """Lets `kcli cluster` control a running node: executes its commands and applies injected faults.

    Pass `network` to the node; call `open` before the node starts, and `on_ready` after it has started.
    """

    def __init__(self, directory: str, network: Network) -> None:
        self._directory = directory
        self.network = PartitionedNetwork(network)
        self._channel = CommandChannel(os.path.join(directory, COMMANDS), self._carry_out)
        self._is_ready = asyncio.Event()
        self._node: Node
        self._interceptor: Interceptor | None = None

    def open(self, node: Node) -> None:
        """Load the node's fault injection files, and start accepting commands from `kcli cluster`."""
        self._node = node
        cluster = os.path.dirname(self._directory)
        self._interceptor = Interceptor(cluster, node.broker, _earlier_release(cluster))
        node.intercept_clients(self._interceptor.intercept)
        node.intercept_registry(self._interceptor.intercept_registry)
        loop = asyncio.get_running_loop()
        loop.add_signal_handler(signal.SIGURG, self._channel.receive)
        # A paused node gets no commands, so it has to find out what has changed meanwhile.
        loop.add_signal_handler(signal.SIGCONT, self._reload_or_warn)
        self._reload_or_warn()
        self._channel.receive()

    def on_ready(self) -> None:
        self._is_ready.set()

    def close(self) -> None:
        self._channel.close()
        if self._interceptor is not None:
            self._interceptor.close()

    async def _carry_out(self, name: str, arguments: Mapping[str, Any]) -> object:
        if name == RELOAD:
            self._reload()
            return None
        if name == FINISH_FAULTS and self._interceptor is not None:
            await self._interceptor.work.finish()
            return None
        if name not in NODE_COMMANDS:
            raise Rejected(ErrorCode.INVALID_REQUEST, f"it runs a release of kcli without the command {name}")
        await self._is_ready.wait()
        return await NODE_COMMANDS[name](self._node, **arguments)

    def _reload(self) -> None:
        """Reload the blocked addresses, fault rules and request recordings from the cluster's directory.

        Raises OSError, or ValueError if a file is corrupt.
        """
        self.network.update(_read_text(os.path.join(self._directory, BLOCKED_ADDRESSES)))
        if self._interceptor is not None:
            self._interceptor.reload()

    def _reload_or_warn(self) -> None:
        """Reload the fault files, and only log a failure, as no command is waiting and the node must keep running."""
        try:
            self._reload()
        except (OSError, ValueError) as error:
            logging.getLogger(__name__).warning("The faults of this cluster cannot be read: %s", error)


def _earlier_release(cluster: str) -> str | None:
    """The release whose API versions the cluster offers; None: it offers all. Raises CannotStart."""
    path = os.path.join(cluster, cluster_directory.API_VERSIONS_RELEASE)
    release = _read_text(path).strip()
    if release and release not in releases.CHANGES:
        raise CannotStart(f"{path} does not contain an earlier Apache Kafka release. Remove it, or use --api-versions.")
    return release or None


def _read_text(path: str) -> str:
    """The text of a file; empty if there is no such file."""
    try:
        with open(path, encoding="utf-8") as file:
            return file.read()
    except FileNotFoundError:
        return ""
