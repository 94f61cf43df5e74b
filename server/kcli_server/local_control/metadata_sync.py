"""The commands with which `kcli/cluster/metadata_sync.py` brings all nodes to the same metadata."""

from kcli_server.local_control.deadline import Deadline
from kcli_server.node import Node


async def metadata_offset(node: Node) -> int:
    """The last offset of the metadata log that this node knows to be committed."""
    return node.quorum.image.offset


async def catch_up(node: Node, offset: int, timeout_s: float) -> None:
    """Wait until this node has applied the metadata up to an offset."""
    obstacle = "it lacks the latest metadata, as if it were cut off from the controllers"
    await Deadline(timeout_s).wait_until(lambda: node.broker.image.offset >= offset, obstacle)
    await node.broker.replica_manager.wait_until_applied()
