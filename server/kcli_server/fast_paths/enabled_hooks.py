"""The hooks of the fast paths that `fast.paths.off` does not disable."""

from kcli_server.broker.fast_path_hooks import FastPathHooks
from kcli_server.config import NodeConfig
from kcli_server.fast_paths.fetch_from_leader import FetchFromLeader


def enabled_hooks(config: NodeConfig) -> FastPathHooks:
    is_off = "fetch-from-leader" in config.words("fast.paths.off")
    return FastPathHooks() if is_off else FastPathHooks(handle_responses=FetchFromLeader.of)
