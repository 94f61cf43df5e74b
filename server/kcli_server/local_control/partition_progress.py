"""The commands with which `kcli/cluster/partition_progress.py` gets state that the protocol does not expose."""

from collections.abc import Sequence
from contextlib import suppress

from kcli_protocol.errors import Rejected
from kcli_server.node import Node
from kcli_server.shares.share_coordinator_shard import SharePartitionKey
from kcli_server.shares.state_batches import FINAL_STATES


async def end_offsets(node: Node, topics: Sequence[str]) -> list[object]:
    """Return (topic, partition, leader epoch, log end offset) for each partition of `topics` that this node leads."""
    return [
        (partition.topic, partition.index, partition.leader_epoch, partition.leo)
        for partition in node.broker.replica_manager
        if partition.topic in topics and partition.leader is not None
    ]


async def finished_offsets(node: Node, group: str, partitions: Sequence[tuple[str, int]]) -> list[object]:
    """Return the offset ranges that the share group has acknowledged or archived in partitions this node leads.

    Each entry is (topic, partition, offset ranges).
    """
    results: list[object] = []
    for topic, index in partitions:
        # Another node leads the partition, or its state cannot be read now. The sender retries if necessary.
        with suppress(Rejected):
            partition = node.broker.partition(topic, index)
            partition.require_leader()
            key = SharePartitionKey(group, partition.topic_id, index)
            state = await node.broker.share_state_client.read(key, partition.leader_epoch)
            batches = [batch for batch in state.state_batches if batch.delivery_state in FINAL_STATES]
            results.append((topic, index, [(batch.first_offset, batch.last_offset) for batch in batches]))
    return results
