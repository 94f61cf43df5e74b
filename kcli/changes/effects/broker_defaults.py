"""Read the retention configs of topics, and the defaults that their replicas inherit from each broker."""

from collections.abc import Collection, Iterable, Mapping, Sequence

from kcli.changes.effects import plan
from kcli.changes.effects.plan import Configs, Defaults, TopicRetention
from kcli.changes.optional_reads import Unknown, if_available
from kcli.changes.outcomes import is_rejection
from kcli.client.admin import Admin
from kcli.client.model import ConfigEntry, ConfigResource, Topic
from kcli.client.model.results import successes
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

ConfigChanges = Mapping[ConfigResource, Configs]


class BrokerDefaults:
    """The retention defaults of brokers, before and after `changes`. Those of an unreadable broker have gaps.

    Creating it reads the configs of the `reachable` brokers.
    """

    def __init__(self, admin: Admin, reachable: Iterable[int], changes: ConfigChanges) -> None:
        self._admin = admin
        self._changes = changes
        self._defaults = dict[int, Defaults]()
        self._responsive = list[int]()
        resources = [ConfigResource("broker", str(broker)) for broker in sorted(reachable)]
        for resource, configs in _describe(admin, resources, tuple(plan.BROKER_CONFIGS)).items():
            broker = int(resource.name)
            if not isinstance(configs, Unknown):
                self._defaults[broker] = plan.defaults_of(resource.name, configs, changes)
            if not isinstance(configs, Unknown) or is_rejection(configs.failure):
                self._responsive.append(broker)

    def __getitem__(self, broker: int) -> Defaults:
        if broker not in self._defaults:
            self._defaults[broker] = plan.defaults_of(str(broker), (), self._changes)
        return self._defaults[broker]

    def complete(self, topics: Mapping[str, TopicRetention]) -> None:
        """Learn the defaults that brokers withhold, by asking each of them for topics that inherit those.

        This needs only DescribeConfigs on the topics, and works on services that report no configs of brokers.
        """
        examples = {config: name for name, topic in topics.items() for config in topic.inherited}
        brokers = [broker for broker in self._responsive if examples.keys() - self[broker].before.keys()]
        if not brokers:
            return
        names = sorted({*examples.values()})
        responses = if_available(
            self._admin, lambda: self._admin.describe_topic_configs_at(brokers, names, plan.RETENTION)
        )
        if not isinstance(responses, Unknown):
            for (broker, _), configs in successes(responses).items():
                self._defaults[broker] = self[broker].completed(TopicRetention.of(configs).inherited)

    def of_topic(self, topic: Topic, retention: TopicRetention) -> list[Defaults]:
        """Return the defaults of a topic's brokers. A service that reports no replicas counts as one broker."""
        if brokers := hosting_brokers(topic):
            return [self[broker] for broker in sorted(brokers)]
        return [plan.defaults_of("", (), self._changes).completed(retention.inherited)]


def replica_configs(
    admin: Admin, topics: Mapping[str, Topic], retentions: Mapping[str, TopicRetention]
) -> dict[str, dict[int, Configs]]:
    """Return the known retention configs of the topics in `retentions`, on each broker that has a replica."""
    inheriting = [
        topics[name] for name, retention in retentions.items() if retention.names - retention.overrides.keys()
    ]
    defaults = BrokerDefaults(admin, online_brokers(inheriting), {})
    defaults.complete(retentions)
    return {
        name: {broker: retention.on_broker(defaults[broker].before) for broker in hosting_brokers(topics[name])}
        for name, retention in retentions.items()
    }


def hosting_brokers(topic: Topic) -> set[int]:
    return {broker for partition in topic.partitions for broker in partition.replicas}


def online_brokers(topics: Iterable[Topic]) -> set[int]:
    """Return the brokers with an online replica of these topics. A request to another one would wait in vain."""
    partitions = (partition for topic in topics for partition in topic.partitions)
    return {broker for partition in partitions for broker in partition.replicas if broker not in partition.offline}


def read_topics(admin: Admin, names: Collection[str]) -> dict[str, TopicRetention | Unknown]:
    """Return the retention configs of those topics that exist."""
    resources = [ConfigResource("topic", name) for name in sorted(names)]
    return {
        resource.name: configs if isinstance(configs, Unknown) else TopicRetention.of(configs)
        for resource, configs in _describe(admin, resources, plan.RETENTION).items()
        if not (isinstance(configs, Unknown) and _is_missing(configs))
    }


def _describe(
    admin: Admin, resources: Sequence[ConfigResource], names: Sequence[str]
) -> dict[ConfigResource, tuple[ConfigEntry, ...] | Unknown]:
    if not resources:
        return {}
    responses = if_available(admin, lambda: admin.describe_configs(resources, names, synonyms=True))
    if isinstance(responses, Unknown):
        return dict.fromkeys(resources, responses)
    return {
        resource: Unknown(entries) if isinstance(entries, BrokerError) else entries
        for resource, entries in responses.items()
    }


def _is_missing(configs: Unknown) -> bool:
    return isinstance(configs.failure, BrokerError) and configs.failure.code == ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
