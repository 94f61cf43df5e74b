"""Loads a shard: reads its partition's log from the start, and replays it into the core.

Uncommitted records count, too. Since this broker leads, they will be committed, or it will lose the partition;
responses wait until one of the two happens.

Source: KIP-98 (a transaction's records take effect only when it commits).
"""

from collections.abc import Callable

from kcli_protocol.buffers import Buffer
from kcli_protocol.records import batch, body, control
from kcli_server.broker.coordinators.coordinator_log_reader import read_replica
from kcli_server.broker.partitions.partition import Partition
from kcli_server.model.coordination import Core, Entry
from kcli_server.ports import Clock


async def load(
    partition: Partition, core: Core, load_bytes: int, clock: Clock, is_relevant: Callable[[Entry], bool] | None = None
) -> int:
    """Replay the partition's records; return how many there were.

    is_relevant  selects the records to replay; default: all
    raises       Rejected: the log cannot be read, or holds an invalid batch
    """
    count = 0

    def take(data: Buffer, position: int, header: batch.Header) -> None:
        nonlocal count
        count += _replay(core, data, position, header, is_relevant)

    await read_replica(partition, 0, load_bytes, clock, take)
    return count


def _replay(
    core: Core, data: Buffer, position: int, header: batch.Header, is_relevant: Callable[[Entry], bool] | None
) -> int:
    if header.is_control:
        for record in body.of_batch(data, position):
            marker = control.decode(record.key, record.value)
            if isinstance(marker, control.EndTxn):
                core.on_transaction_end(header.producer_id, marker.commit)
        return 0
    producer_id = header.producer_id if header.is_transactional else batch.NO_PRODUCER_ID
    count = 0
    for record in body.of_batch(data, position):
        if record.key is not None:
            entry = Entry(record.key, record.value)
            if is_relevant is None or is_relevant(entry):
                core.replay(entry, record.offset, producer_id)
                count += 1
    return count
