"""The reads for the figures of brokers."""

from collections.abc import Collection, Mapping, Sequence

from kcli.brokers.plan.features import METADATA_VERSION
from kcli.client.admin import Admin
from kcli.client.model import ANY_TOPIC, ConfigResource, Topic
from kcli.client.model.features import Features
from kcli.client.model.results import ByBroker
from kcli.errors import BrokerError


def read_all_topics(admin: Admin) -> tuple[Topic, ...]:
    """Raises BrokerError if the user may not describe all topics, since counts would then be too low."""
    admin.describe_topics([ANY_TOPIC])
    return admin.describe_topics()


def read_releases(admin: Admin, brokers: Collection[int]) -> ByBroker[str | None]:
    return {
        broker: _release(features) if isinstance(features, Features) else features
        for broker, features in admin.describe_node_features(brokers).items()
    }


def _release(features: Features) -> str | None:
    """Infer a release, such as 4.4, from the highest metadata.version. Brokers with ZooKeeper have none."""
    from kcli.server_files.features import release_name  # slow to import

    highest = (release_name(feature.highest) for feature in features.features if feature.name == METADATA_VERSION)
    name = next(highest, None)
    return name and name.partition("-")[0]


def read_configs(admin: Admin, brokers: Collection[int], names: Sequence[str]) -> ByBroker[Mapping[str, str | None]]:
    results = admin.describe_configs([ConfigResource("broker", str(broker)) for broker in brokers], names)
    return {
        int(resource.name): result if isinstance(result, BrokerError) else {name: value for name, value, *_ in result}
        for resource, result in results.items()
    }
