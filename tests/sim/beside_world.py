"""Every batch is first checked in a worker process; meanwhile the state of the broker changes.

A replicated cluster whose topics set compression.type, and where almost no recompression may run on the event loop. So
leaders change, logs grow and workers die between a batch's arrival and its staging. Every log, a follower's too, is
synced before it accepts the next batch, as if it were compacted and about to roll. After a crash a worker process reads
each segment, and may die, with its node or alone. Metadata is applied a record or two at a time, so that every node
runs for a while between two images, and a departing broker is removed from one ISR after another.
"""

from collections.abc import Callable

import pytest

from kcli_server.log import batch_validator, log_loader
from kcli_server.log.partition_log import PartitionLog
from kcli_server.metadata import loader
from kcli_server.metadata.controller import brokers
from kcli_server.quorum import metadata_quorum
from tests.sim import quorum_world, replicated_world
from tests.sim.story import no_trace

MAX_RECODED_BYTES = 100  # the most bytes that are recompressed on the event loop
METADATA_RECORDS_PER_STEP = 2  # metadata records that are applied in one event loop iteration


class World(replicated_world.World):
    def __init__(self, seed: int, seconds: float, trace: Callable[[str], None]) -> None:
        super().__init__(seed, seconds, trace)
        self.topics = {
            name: configs | {"compression.type": self.rng.choice(["lz4", "zstd", "uncompressed"])}
            for name, configs in replicated_world.TOPICS.items()
        }


def run(seed: int, seconds: float = 8, trace: Callable[[str], None] = no_trace) -> replicated_world.Report:
    """Run one simulation. Raises AssertionError, with the seed in its message."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(batch_validator, "MAX_RECODED_BYTES", MAX_RECODED_BYTES)
        patch.setattr(log_loader, "READ_IN_PROCESS_BYTES", 1)
        patch.setattr(loader, "TURN_RECORDS", METADATA_RECORDS_PER_STEP)
        patch.setattr(metadata_quorum, "TURN_RECORDS", METADATA_RECORDS_PER_STEP)
        patch.setattr(brokers, "PIECE", 1)
        patch.setattr(PartitionLog, "roll_needs_sync", lambda log, size: log.size > 0)
        report = quorum_world.run(seed, seconds, trace, World)
    assert isinstance(report, replicated_world.Report)
    return report
