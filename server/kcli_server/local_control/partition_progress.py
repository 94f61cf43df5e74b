"""The commands with which `kcli/cluster/partition_progress.py` learns what the protocol does not tell clients."""

from collections.abc import Sequence
from contextlib import suppress

from kcli_protocol.errors import Rejected
from kcli_server.node import Node
from kcli_server.shares.share_coordinator_shard import SharePartitionKey
from kcli_server.shares.state_batches import FINAL_STATES


async def end_offsets(node: Node, topics: Sequence[str]) -> list[object]:
    """The topic, the number, the leader epoch and the log end offset of each partition that this node leads."""
    return [
        (partition.topic, partition.index, partition.leader_epoch, partition.leo)
        for partition in node.broker.replica_manager
        if partition.topic in topics and partition.leader is not None
    ]


async def finished_offsets(node: Node, group: str, partitions: Sequence[tuple[str, int]]) -> list[object]:
    """The topic, the number, and the first and last offsets of the finished ranges, of each partition that it leads."""
    rows: list[object] = []
    for topic, index in partitions:
        # Another node leads the partition, or its state cannot be read now. The sender asks again if it needs it.
        with suppress(Rejected):
            partition = node.broker.partition(topic, index)
            partition.require_leader()
            key = SharePartitionKey(group, partition.topic_id, index)
            state = await node.broker.share_state_client.read(key, partition.leader_epoch)
            batches = [batch for batch in state.state_batches if batch.delivery_state in FINAL_STATES]
            rows.append((topic, index, [(batch.first_offset, batch.last_offset) for batch in batches]))
    return rows
