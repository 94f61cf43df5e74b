"""The parts of the simulated partition: a clock that moves with each step, and brokers with one replica each."""

from collections.abc import Callable
from dataclasses import dataclass, field

from kcli_protocol.ids import BrokerEpoch, LeaderEpoch, NodeId
from kcli_server.broker.partitions.partition import Partition
from kcli_server.broker.staged_writes import StagedWrites
from tests.sim.disk import MemoryDisk

UNREGISTERED = BrokerEpoch(-1)


@dataclass
class Clock:
    now: int = 0

    def now_ms(self) -> int:
        return self.now

    def timestamp_ms(self) -> int:
        return 1_767_225_600_000 + self.now


class Died(BaseException):
    """Raised when a replica's process crashes in the middle of a disk operation."""

    def __init__(self, replica: Replica) -> None:
        self.replica = replica


@dataclass
class Replica:
    """One broker with its replica; `partition` is None while the broker is down."""

    node: NodeId
    disk: MemoryDisk
    epoch: BrokerEpoch = UNREGISTERED
    clean: BrokerEpoch = UNREGISTERED  # the broker epoch at the last shutdown, if it was clean
    seen: int = -1  # index of the last metadata image replayed
    hw: int = 0  # the checkpointed high watermark
    fuse: int | None = None  # disk operations left until it crashes
    partition: Partition | None = None
    writes: StagedWrites = field(default_factory=StagedWrites)
    # Last offset, epoch, callback.
    acks: list[tuple[int, LeaderEpoch, Callable[[], None]]] = field(default_factory=list)

    @property
    def hw_now(self) -> int:
        return self.hw if self.partition is None else self.partition.hw
