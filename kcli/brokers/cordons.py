"""Which log directories of brokers are cordoned, so that they get no new replicas (KIP-1066)."""

from collections.abc import Iterable

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.moves import CORDONED_LOG_DIRS
from kcli.errors import BrokerError


def cordoned_log_dirs(admin: Admin, brokers: Iterable[int]) -> dict[int, tuple[str, ...]]:
    """Return each broker's cordoned log directories (KIP-1066), where * means all of its directories.

    Brokers whose configs cannot be read are omitted.
    """
    configs = admin.describe_configs([ConfigResource("broker", str(broker)) for broker in brokers], [CORDONED_LOG_DIRS])
    return {
        int(resource.name): tuple(
            path.strip()
            for config in configs
            if config.name == CORDONED_LOG_DIRS
            for path in (config.value or "").split(",")
            if path.strip()
        )
        for resource, configs in configs.items()
        if not isinstance(configs, BrokerError)
    }
