"""`kcli copy --create`: creates targets like their sources, and restores their timestamp configs after a move."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.model import ConfigChange, ConfigResource, CreatedTopic, NewTopic
from kcli.copying import inherited_retention, plan, render
from kcli.copying.clusters import CopyClusters
from kcli.copying.request import CopyRequest
from kcli.copying.topics import configs_command
from kcli.errors import BrokerError, Failure
from kcli.reassignments.topic_creation import create_topics, find_rules
from kcli.records.ranges.source import UnknownTopic
from kcli.topics import factors
from kcli.topics.lookup import suggest_topic

CREATION_MS = 30_000.0  # until every broker knows a new topic
RETRY_MS = 100.0


class Creation(NamedTuple):
    """A target topic to create, with all the configs that it will have as far as they are known, and warnings.

    source  the topic on which it is modeled
    """

    topic: NewTopic
    configs: Mapping[str, str | None]
    warnings: Sequence[str]
    source: str


class TargetCreator:
    """Plans and creates the missing target topics. The constructor and `create` raise Failure.

    planned  the topics to create, by name. A target with several sources is modeled on the first source
    """

    def __init__(self, request: CopyRequest, clusters: CopyClusters) -> None:
        self._request = request
        self._clusters = clusters
        self._admin = clusters.target_admin
        sources = dict[str, str]()
        for source, name in request.names.items():
            if name not in clusters.targets.topics:
                sources.setdefault(name, source)
        models = [clusters.sources.topics[source] for source in sources.values()]
        self._moves = factors.read_moves(clusters.source_admin, models) if models and request.create else {}
        with request.target.named_in_failures():
            if sources and not request.create:
                raise self._missing_target(next(iter(sources)))
            self._rules = find_rules(self._admin, sources, request.target.connection) if sources else None
            self.planned = {name: self._plan(source, name) for name, source in sources.items()}
            if self._rules:  # an unmet rule must end the run before it changes anything
                self._rules.place_topics(self.new_topics)

    @property
    def new_topics(self) -> list[NewTopic]:
        return [creation.topic for creation in self.planned.values()]

    def _missing_target(self, name: str) -> Failure:
        advice = filter(None, (suggest_topic(self._admin, name), "To create it, add --create."))
        return Failure(f"Topic {name} does not exist", " ".join(advice))

    def _plan(self, source: str, name: str) -> Creation:
        """Plan a topic like `source`, keeping only the configs that the target cluster accepts."""

        def validate(configs: Mapping[str, str]) -> CreatedTopic | BrokerError:
            return self._admin.create_topics([topic._replace(configs=configs)], validate_only=True)[0]

        model = self._clusters.sources.topics[source]
        source_configs = self._clusters.sources.configs.get(source, ())
        rule = self._rules.rules.get(name) if self._rules else None
        factor = rule.factor if rule and rule.factor else factors.partition_factors(model, self._moves)[0]
        brokers = [broker.id for broker in self._admin.describe_cluster().brokers]
        topic = plan.new_topic(name, model, source_configs, len(brokers), factor)
        plain = validate({})
        if isinstance(plain, BrokerError):
            raise BrokerError(plain.code, f"Cannot create topic {name}: {plain.message}")
        defaults = inherited_retention.of_new_topic(self._admin, brokers, plain.configs)
        configs = {**topic.configs, **plan.needed_overrides(source_configs, defaults)}
        warnings = [render.placed_by_rules(name, self._rules.origin)] if self._rules and rule else []
        rejected = []
        if isinstance(validate(configs), BrokerError):
            rejected = [key for key, value in configs.items() if isinstance(validate({key: value}), BrokerError)]
            configs = {key: value for key, value in configs.items() if key not in rejected}
            warnings += [render.configs_left_out(name, rejected)] if rejected else []
        all_configs = {**plain.configs, **configs}
        accepted = [config for config in source_configs if config.name not in rejected]
        if differences := plan.config_differences(accepted, all_configs):
            warnings.append(render.configs_differ(source, name, differences))
        return Creation(topic._replace(configs=configs), all_configs, warnings, source)

    def create(self) -> None:
        """Create the planned topics, and wait until they appear in the target's metadata."""
        target = self._clusters.target
        with self._request.target.named_in_failures():
            for result in create_topics(self._admin, self.new_topics, self._rules):
                if isinstance(result, BrokerError):
                    raise result
            deadline_ms = target.network.now_ms() + CREATION_MS
            while target.network.now_ms() < deadline_ms:
                with suppress(UnknownTopic):
                    target.partitions(self.planned)
                    return
                target.network.poll(RETRY_MS)
            target.partitions(self.planned)

    def restore_timestamps(self, created: Collection[str], warn: Callable[[str], None]) -> dict[str, str]:
        """Give the `created` targets the timestamp configs of their sources, and return the error of each that fails.

        Other targets belong to the user, who is warned if they do not replace timestamps as their sources do.
        """
        errors = {}
        for source, target in self._request.names.items():
            source_configs = self._clusters.sources.configs.get(source, ())
            configs = plan.timestamp_configs(source_configs, self._clusters.target_configs[target])
            command = configs_command(self._request.target, target, configs)
            if configs and target in created:
                try:
                    self._set_configs(target, configs)
                    warn(render.timestamps_restored(source, target, configs))
                except Failure as failure:
                    reason = f"{failure.message.rstrip('.')}."
                    errors[target] = render.timestamps_not_restored(source, target, reason, command)
            elif configs.get(plan.TIMESTAMP_TYPE) == plan.APPEND_TIME:
                warn(render.timestamps_not_restored(source, target, render.NOT_CREATED, command))
        return errors

    def _set_configs(self, topic: str, configs: Mapping[str, str]) -> None:
        resource = ConfigResource("topic", topic)
        changes = [ConfigChange(name, value) for name, value in configs.items()]
        with self._request.target.named_in_failures():
            if error := self._admin.incremental_alter_configs({resource: changes})[resource]:
                raise error
