"""One partition of a broker, with its log in memory."""

from collections.abc import Sequence
from uuid import UUID

from kcli_protocol.ids import LeaderEpoch, NodeId
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from kcli_server.broker.partitions.partition import Partition, PartitionHost
from kcli_server.broker.staged_writes import StagedWrites
from kcli_server.log.log_owner import LogContext
from kcli_server.log.open_files import OpenFiles
from kcli_server.log.partition_log import AppendOrigin, PartitionLog, StorageFailed
from kcli_server.metadata.image import Partition as Registration
from kcli_server.model.log_configs import LogConfig
from kcli_server.replication.partition_leader import ProposeIsr
from tests.sim.disk import MemoryDisk
from tests.sim.doors import SimClock
from tests.support.server_parts.logs import NoOwner

US, TWO, THREE = map(NodeId, (1, 2, 3))
ID = UUID(int=500)


def registered(
    leader: int = 1, epoch: int = 0, isr: Sequence[int] = (1,), replicas: Sequence[int] = (1,), partition_epoch: int = 0
) -> Registration:
    return Registration(
        tuple(map(NodeId, replicas)), tuple(map(NodeId, isr)), NodeId(leader), LeaderEpoch(epoch), partition_epoch
    )


class World:
    def __init__(self, configs: LogConfig | None = None, hw: int = 0) -> None:
        self.disk, self.clock, self.writes = MemoryDisk(), SimClock(), StagedWrites()
        self.proposals: list[ProposeIsr] = []
        self.failures: list[StorageFailed] = []
        self.configs = configs or LogConfig()
        self.partition = self.open(hw)

    def open(self, hw: int = 0) -> Partition:
        log = PartitionLog.open(
            LogContext(OpenFiles(self.disk), NoOwner()),
            "/data/a-0",
            self.configs,
            now_ms=0,
            timestamp_ms=self.clock.timestamp_ms(),
            topic_id=ID,
        )
        return Partition(
            "a",
            ID,
            0,
            log,
            PartitionHost(
                self.clock,
                self.writes,
                lambda partition, proposal: self.proposals.append(proposal),
                lambda partition, error: self.failures.append(error),
            ),
            hw=hw,
        )

    def become(self, registration: Registration | None = None, min_isr: int = 1) -> Partition:
        self.partition.become(registration or registered(), US, min_isr, max_lag_ms=30_000)
        return self.partition

    def batch(self, n: int = 1, value: bytes = b"v") -> bytearray:
        now = self.clock.timestamp_ms()
        return bytearray(build([Record(i, now, None, value) for i in range(n)]))

    def stage(self, n: int = 1, *, all_replicas: bool = False, value: bytes = b"v") -> int:
        data = self.batch(n, value)
        return self.partition.stage(data, all_replicas=all_replicas, origin=AppendOrigin.CLIENT).base_offset

    def append(self, n: int = 1) -> int:
        base = self.stage(n)
        self.writes.flush()
        return base
