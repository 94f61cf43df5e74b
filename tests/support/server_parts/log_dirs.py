"""The log directories of a node on a memory disk. The node can be stopped, killed and restarted."""

from collections.abc import Callable
from uuid import UUID

import pytest

from kcli_protocol.ids import DirectoryId, TopicId
from kcli_server.log.log_dir import LogDir
from kcli_server.log.log_manager import LogManager, LogManagerConfig
from kcli_server.log.meta_properties import MetaProperties, UnusableDirectory, format
from kcli_server.model.log_configs import LogConfig
from tests.sim.disk import MemoryDisk
from tests.support.server_parts.logs import NOW, CountingRng, FixedClock

EIO = 5
ONE, TWO = "/one", "/two"
ID_ONE, ID_TWO = DirectoryId(UUID(int=1 << 80)), DirectoryId(UUID(int=1 << 81))  # of the first two paths
TOPIC = TopicId(UUID(int=1 << 90))
CONFIGS = LogConfig()


def formatted(disk: MemoryDisk, path: str, directory_id: DirectoryId | None, cluster: str = "c", node: int = 1) -> None:
    disk.make_dirs(path)
    disk.replace(f"{path}/meta.properties", format(MetaProperties(cluster, node, directory_id), NOW).encode())


class Node:
    """A node that can be stopped, killed and restarted."""

    def __init__(self, *paths: str) -> None:
        self.disk, self.clock = MemoryDisk(lambda: NOW), FixedClock()
        self.paths = paths or (ONE, TWO)
        self.offline: list[str] = []
        for at, path in enumerate(self.paths):
            formatted(self.disk, path, DirectoryId(UUID(int=1 << (80 + at))))

    def made(self, metadata_dir: str | None = None, directories_per_tick: int = 100) -> LogManager:
        def went_offline(directory: LogDir) -> None:
            self.offline.append(directory.path)

        return LogManager(
            self.disk,
            self.clock,
            CountingRng(),
            self.paths,
            metadata_dir=metadata_dir,
            config=LogManagerConfig(directories_per_tick=directories_per_tick),
            on_offline=went_offline,
        )

    def started(self, directories_per_tick: int = 100) -> LogManager:
        dirs = self.made(directories_per_tick=directories_per_tick)
        assert dirs.claim(1) == "c"
        dirs.load(lambda topic: CONFIGS)
        return dirs

    def killed(self) -> None:
        self.disk.locks.clear()


def rejection(act: Callable[[], object]) -> str:
    with pytest.raises(UnusableDirectory) as rejected:
        act()
    assert "\n" not in str(rejected.value)
    return str(rejected.value)
