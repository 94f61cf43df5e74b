"""The warning about brokers on which a cluster-wide default has no effect."""

from collections.abc import Sequence

from kcli.changes.optional_reads import Unknown, if_available
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.results import successes
from kcli.commands.configs import plan
from kcli.errors import few_of
from kcli.printing import print_message


def warn_of_overrides(admin: Admin, names: Sequence[str]) -> None:
    """Name the brokers that have their own dynamic value of one of these configs, as far as they respond."""

    def read_overrides() -> dict[str, list[str]]:
        brokers = [ConfigResource("broker", str(broker.id)) for broker in admin.describe_cluster().brokers]
        overrides = dict[str, list[str]]()
        for broker, configs in successes(admin.describe_configs(brokers, names)).items():
            for config in configs:
                if config.name in names and config.source == plan.source("brokers", broker.name):
                    overrides.setdefault(config.name, []).append(broker.name)
        return overrides

    overrides = if_available(admin, read_overrides)
    for name, brokers in () if isinstance(overrides, Unknown) else overrides.items():
        subject = f"Brokers {few_of(brokers)} keep their" if brokers[1:] else f"Broker {brokers[0]} keeps its"
        print_message(f"{subject} own value of {name}, which overrides the default.")
