"""Which log directories of brokers are cordoned, so that they get no new replicas (KIP-1066)."""

from collections.abc import Iterable

from kcli.brokers.plan.cordons import CORDON_CONFIGS, BrokerCordon, broker_cordon
from kcli.client.admin import Admin
from kcli.client.model import ConfigResource
from kcli.client.model.results import successes


def read_cordons(admin: Admin, brokers: Iterable[int]) -> dict[int, BrokerCordon]:
    """Return each broker's cordon. Brokers whose configs cannot be read are omitted."""
    resources = [ConfigResource("broker", str(broker)) for broker in brokers]
    results = admin.describe_configs(resources, CORDON_CONFIGS, synonyms=True) if resources else {}
    return {int(resource.name): broker_cordon(configs) for resource, configs in successes(results).items()}
