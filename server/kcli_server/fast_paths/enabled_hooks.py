"""The hooks of those fast paths that the settings allow."""

from kcli_server.broker.fast_path_hooks import FastPathHooks
from kcli_server.config import NodeConfig
from kcli_server.fast_paths.fetch_from_leader import FetchFromLeader
from kcli_server.fast_paths.produce_batches import place


def enabled_hooks(config: NodeConfig) -> FastPathHooks:
    off, normal = config.words("fast.paths.off"), FastPathHooks()
    return FastPathHooks(
        handle_responses=normal.handle_responses if "fetch-from-leader" in off else FetchFromLeader.of,
        stage_batches=normal.stage_batches if "produce" in off else place,
    )
