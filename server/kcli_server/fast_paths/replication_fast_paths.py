"""The fast paths of replication that the settings allow."""

from kcli_server.broker.replication_hooks import ReplicationHooks
from kcli_server.config import NodeConfig
from kcli_server.fast_paths.fetch_from_leader import FetchFromLeader
from kcli_server.fast_paths.idle_partitions import make_idle
from kcli_server.fast_paths.produce_batches import place


def replication_hooks(config: NodeConfig) -> ReplicationHooks:
    off, normal = config.words("fast.paths.off"), ReplicationHooks()
    return ReplicationHooks(
        make_idle=normal.make_idle if "idle-partitions" in off else make_idle,
        handle_responses=normal.handle_responses if "fetch-from-leader" in off else FetchFromLeader.of,
        stage_batches=normal.stage_batches if "produce" in off else place,
    )
