"""Configs, quotas and passwords as the resources of a change. The key is the name of a config; None deletes it."""

from collections.abc import Collection, Mapping, Sequence

from kcli import server_files
from kcli.changes.config_journal import JOURNAL
from kcli.changes.execution import Change, raise_first_error
from kcli.changes.journal import ChangeEntry, Document
from kcli.changes.resources import ClusterResources, Errors
from kcli.client.admin import Admin
from kcli.client.connection import properties
from kcli.client.model import ConfigChange, ConfigEntry, ConfigResource
from kcli.client.model.quotas import NewScram
from kcli.commands.configs import plan
from kcli.commands.configs.entities import ConfigEntities, ConfigsEdit
from kcli.commands.configs.names import KINDS
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode

ConfigValue = str | float | None
Values = Mapping[str, ConfigValue]
ALTER = "alter"
LOGGERS = "broker-loggers"
# In a change of several topics, a key is TOPIC/NAME. No topic's name can contain this character.
SEPARATOR = "/"


def entities_of(entry: ChangeEntry) -> ConfigEntities:
    return ConfigEntities(tuple(entry.details["types"]), tuple(entry.details["names"]))


def has_several_topics(entry: ChangeEntry) -> bool:
    # A change of one topic may also delete a config that does not exist, which can have any name.
    return entities_of(entry).types[0] == "topics" and bool(entry.new) and all(SEPARATOR in key for key in entry.new)


def entries_by_entity(entry: ChangeEntry) -> dict[ConfigEntities, ChangeEntry]:
    """Split the entry of a change of several topics into the entries that changing each topic alone would have."""
    if not has_several_topics(entry):
        return {entities_of(entry): entry}
    previous = _by_topic(entry.former)
    return {
        ConfigEntities(("topics",), (topic,)): entry._replace(
            former=previous[topic], new=new, details={"types": ["topics"], "names": [topic]}
        )
        for topic, new in _by_topic(entry.new).items()
    }


def _by_topic(values: Values) -> Mapping[str, Values]:
    by_topic = dict[str, dict[str, ConfigValue]]()
    for key, value in values.items():
        topic, _, name = key.partition(SEPARATOR)
        by_topic.setdefault(topic, {})[name] = value
    return by_topic


def _joined(values_by_topic: Mapping[str, Values]) -> Values:
    return {
        topic + SEPARATOR + name: value for topic, values in values_by_topic.items() for name, value in values.items()
    }


def unrecorded_configs(entry: ChangeEntry) -> Sequence[str]:
    """Return the changed configs whose previous values a journal entry lacks.

    Entries up to kcli 0.5 do not list them.
    """
    return tuple(entry.details.get("unrecorded", ()))


class EntityConfigs(ClusterResources[str, ConfigValue]):
    """The base class for configs, quotas and passwords. One request changes all values of an entity, or none."""

    journal = JOURNAL

    def __init__(self, admin: Admin, entities: ConfigEntities) -> None:
        super().__init__(admin)
        self.entities = entities

    def plan(self, values: Values) -> Change[str, ConfigValue]:
        ids = self.read_topic_ids(self.topics(values))
        return Change(self, self.read_if_allowed(values), values, ALTER, ids)

    def name(self, key: str) -> str:
        return key

    def describe(self, key: str, value: ConfigValue) -> str:
        return f"{key} not set" if value is None else super().describe(key, value)

    def matches(self, key: str, actual: ConfigValue, requested: ConfigValue) -> bool:
        return plan.is_same_value(actual, requested)

    def validate(self, values: Values) -> None:
        """Let the cluster check a change without making it. Raises BrokerError."""

    def edit(self, previous: Values, new: Values) -> ConfigsEdit:
        """Return the config change as it is shown to the user and recorded in the undo journal."""
        return ConfigsEdit(self.entities, previous, new)

    def edits(self, previous: Values, new: Values) -> list[ConfigsEdit]:
        """Return the change of each entity, for display."""
        return [self.edit(previous, new)]

    def by_resource(self, values: Values) -> Mapping[ConfigResource, Values]:
        """Return the configs among these values. Quotas and passwords are none."""
        return {}

    def to_entry(self, previous: Values, new: Values) -> Document | None:
        edit = self.edit(previous, new)
        return None if edit.new == edit.former else self._entry_fields(edit)

    def _entry_fields(self, edit: ConfigsEdit) -> Document:
        unrecorded = [name for name in edit.new if name not in edit.former]
        return {
            **({"unrecorded": unrecorded} if unrecorded else {}),
            "types": self.entities.types,
            "names": self.entities.names,
            "former": dict(edit.former),
            "new": {name: edit.new[name] for name in edit.former},
            "defaults": dict(edit.defaults),
        }

    def from_entry(self, entry: ChangeEntry) -> tuple[Values, Values]:
        entry = entries_by_entity(entry).get(self.entities, entry)
        if entities_of(entry) != self.entities:
            return {}, {}
        deletions_last = dict(sorted(entry.former.items(), key=lambda config: config[1] is None))
        return deletions_last, {name: value for name, value in (entry.new or {}).items() if value != properties.HIDDEN}

    def irreversible_parts(self, entry: ChangeEntry) -> list[str]:
        return [f"{name}, whose previous value is secret or could not be read" for name in unrecorded_configs(entry)]


class Configs(EntityConfigs):
    """Reads and changes the configs of a topic, broker, group or metrics subscription, or broker loggers.

    configs   the configs returned by the last read
    defaults  the values in effect for unset configs, as recorded in an earlier undo journal entry
    """

    def __init__(self, admin: Admin, entities: ConfigEntities, defaults: Values | None = None) -> None:
        super().__init__(admin, entities)
        self.kind = entities.types[0]
        self.resource = ConfigResource(KINDS[self.kind], entities.names[0])
        self.configs: Sequence[ConfigEntry] = ()
        self._defaults = dict(defaults or {})
        self._reported_as_plain: set[str] = set()
        self._resolved: dict[str | None, str | None] = {}

    def by_resource(self, values: Values) -> Mapping[ConfigResource, Values]:
        return {self.resource: values}

    def topic(self, key: str) -> str | None:
        return self.resource.name if self.kind == "topics" else None

    def read(self, keys: Collection[str]) -> Values:
        """Return the current values of these configs, omitting sensitive configs, which brokers do not report."""
        names = None if self.kind == LOGGERS else tuple(keys)
        configs = self.admin.describe_configs([self.resource], names, synonyms=True)[self.resource]
        if isinstance(configs, BrokerError):
            raise configs
        return self.values_in(configs, keys)

    def values_in(self, configs: Sequence[ConfigEntry], keys: Collection[str]) -> Values:
        """Remember a response to DescribeConfigs, and return what `read` does."""
        self.configs = configs
        self._reported_as_plain |= {config.name for config in configs if not config.sensitive}
        self._resolved |= plan.resolved_values(configs)
        secret = plan.secret(configs, keys)
        values = plan.former(
            configs, plan.source(self.kind, self.resource.name), [key for key in keys if key not in secret]
        )
        self._defaults |= plan.defaults(configs, values)
        return values

    def matches(self, key: str, actual: ConfigValue, requested: ConfigValue) -> bool:
        """Whether a config has the requested value. Some Kafka implementations report a default value as not set."""
        is_default = actual is None and requested is not None and plan.is_same_value(self._defaults.get(key), requested)
        return is_default or super().matches(key, actual, requested)

    def is_visible(self, key: str, requested: ConfigValue) -> bool:
        if self.kind == LOGGERS:
            return requested is not None  # a logger always has a level
        if self.kind == "topics":
            # Some implementations omit configs. Without synonyms, they may report an inherited config as set.
            config = next((config for config in self.configs if config.name == key), None)
            return config is not None and (requested is not None or bool(config.synonyms))
        # The configs of plugins and listeners may be reported under other names.
        return server_files.is_plain_config(key, of_listener=False)

    def send(self, values: Values) -> Errors[str]:
        self._alter(values, validate_only=False)
        return {}

    def validate(self, values: Values) -> None:
        self._alter(values, validate_only=True)

    def _alter(self, values: Values, *, validate_only: bool) -> None:
        rejected = self.admin.incremental_alter_configs({self.resource: _changes(values)}, validate_only=validate_only)
        if error := rejected[self.resource]:
            raise error

    def edit(self, previous: Values, new: Values) -> ConfigsEdit:
        """Return the config change for display and the undo journal, with secret values hidden.

        If a plugin's config was previously unset, that fact is recorded, so that undo can delete the config again.
        Undo cannot restore a provider's class, which is secret. If that changes, placeholders are recorded as resolved.
        """
        if any(plan.is_of_provider(name) and name not in previous for name in new):
            previous = {name: self._resolved.get(str(value), value) for name, value in previous.items()}
        shown_previous = {
            name: value
            for name, value in previous.items()
            if not (properties.is_password(name) or self._is_secret(name, value))
        }
        shown_new = {name: properties.HIDDEN if self._is_secret(name, value) else value for name, value in new.items()}
        defaults = {name: value for name, value in self._defaults.items() if not self._is_secret(name, value)}
        return ConfigsEdit(self.entities, shown_previous, shown_new, defaults)

    def _is_secret(self, name: str, value: ConfigValue) -> bool:
        """Return whether a config value must be hidden.

        Like brokers, treat unknown configs as secret: they may hold tokens. That covers all of `properties.is_secret`,
        except for a config that only has such a name: a broker reports its value, and undo needs it.
        """
        if value is None or self.kind == LOGGERS:
            return False
        is_plain = name in self._reported_as_plain or server_files.is_plain_config(name)
        return not is_plain or plan.looks_secret(name, value)


def _changes(values: Values) -> list[ConfigChange]:
    return [
        ConfigChange(name, None, "delete") if value is None else ConfigChange(name, str(value))
        for name, value in values.items()
    ]


class SeveralTopics(EntityConfigs):
    """The configs of several topics as one change, with one request for each step. A key is TOPIC/NAME."""

    def __init__(self, admin: Admin, topics: Collection[str], defaults: Values | None = None) -> None:
        known = _by_topic(defaults or {})
        self.parts = {
            topic: Configs(admin, ConfigEntities(("topics",), (topic,)), known.get(topic)) for topic in topics
        }
        super().__init__(admin, ConfigEntities(("topics",) * len(self.parts), tuple(self.parts)))

    def for_all(self, values: Values) -> Values:
        return _joined(dict.fromkeys(self.parts, values))

    def by_resource(self, values: Values) -> Mapping[ConfigResource, Values]:
        return {self.parts[topic].resource: configs for topic, configs in _by_topic(values).items()}

    def topic(self, key: str) -> str:
        return key.partition(SEPARATOR)[0]

    def read(self, keys: Collection[str]) -> Values:
        """Omit the topics whose configs this user may not read."""
        requested = self.by_resource(dict.fromkeys(keys))
        names = tuple({name: None for configs in requested.values() for name in configs})
        values = {}
        for resource, configs in self.admin.describe_configs([*requested], names, synonyms=True).items():
            if not isinstance(configs, BrokerError):
                values[resource.name] = self.parts[resource.name].values_in(configs, requested[resource])
            elif not self.is_rejection(configs):
                raise configs
        return _joined(values)

    def matches(self, key: str, actual: ConfigValue, requested: ConfigValue) -> bool:
        topic, _, name = key.partition(SEPARATOR)
        return self.parts[topic].matches(name, actual, requested)

    def is_visible(self, key: str, requested: ConfigValue) -> bool:
        topic, _, name = key.partition(SEPARATOR)
        return self.parts[topic].is_visible(name, requested)

    def send(self, values: Values) -> Errors[str]:
        rejected = self._alter(values, validate_only=False)
        return {key: rejected[self.parts[self.topic(key)].resource] for key in values}

    def validate(self, values: Values) -> None:
        errors = self._alter(values, validate_only=True)
        for resource, error in errors.items():
            if error and not all(errors.values()):
                error.advice = f"It was rejected for topic {resource.name}, so no topic was changed."
        raise_first_error(errors)

    def _alter(self, values: Values, *, validate_only: bool) -> Errors[ConfigResource]:
        changes = {resource: _changes(configs) for resource, configs in self.by_resource(values).items()}
        return self.admin.incremental_alter_configs(changes, validate_only=validate_only)

    def edits(self, previous: Values, new: Values) -> list[ConfigsEdit]:
        before = _by_topic(previous)
        return [self.parts[topic].edit(before.get(topic, {}), configs) for topic, configs in _by_topic(new).items()]

    def edit(self, previous: Values, new: Values) -> ConfigsEdit:
        edits = {edit.entities.names[0]: edit for edit in self.edits(previous, new)}
        return ConfigsEdit(
            self.entities,
            _joined({topic: edit.former for topic, edit in edits.items()}),
            _joined({topic: edit.new for topic, edit in edits.items()}),
            _joined({topic: edit.defaults for topic, edit in edits.items()}),
        )

    def from_entry(self, entry: ChangeEntry) -> tuple[Values, Values]:
        entries = entries_by_entity(entry)
        parts = self.parts.items()
        sides = {topic: part.from_entry(entries[part.entities]) for topic, part in parts if part.entities in entries}
        previous = {topic: side[0] for topic, side in sides.items()}
        return _joined(previous), _joined({topic: side[1] for topic, side in sides.items()})


class Quotas(EntityConfigs):
    """The quotas of a user, a client or an IP address. `current` has the quotas returned by the last read."""

    def __init__(self, admin: Admin, entities: ConfigEntities) -> None:
        super().__init__(admin, entities)
        self._entity = plan.entity(entities)
        self.current: Mapping[str, float] = {}

    def read(self, keys: Collection[str]) -> Values:
        self.current = self.admin.describe_client_quotas(dict(self._entity)).get(self._entity, {})
        return {name: self.current.get(name) for name in keys}

    def send(self, values: Values) -> Errors[str]:
        self._alter(values, validate_only=False)
        return {}

    def validate(self, values: Values) -> None:
        self._alter(values, validate_only=True)

    def from_entry(self, entry: ChangeEntry) -> tuple[Values, Values]:
        previous, new = super().from_entry(entry)
        return _as_quotas(previous), _as_quotas(new)

    def _alter(self, values: Values, *, validate_only: bool) -> None:
        self.admin.alter_client_quotas(self._entity, _as_quotas(values), validate_only=validate_only)


def _as_quotas(values: Values) -> dict[str, float | None]:
    return {name: None if value is None else float(value) for name, value in values.items()}


class Passwords(EntityConfigs):
    """The SCRAM credentials of a user, by mechanism. Brokers do not report them, so only new ones can be undone."""

    def __init__(self, admin: Admin, entities: ConfigEntities, credentials: Sequence[NewScram]) -> None:
        super().__init__(admin, entities)
        self._credentials = credentials

    def read(self, keys: Collection[str]) -> Values:
        """Return HIDDEN for each mechanism that has a password, and None for the others."""
        user = self.entities.names[0]
        credentials = self.admin.describe_user_scram_credentials([user]).get(user, ())
        if isinstance(credentials, BrokerError):
            raise credentials
        existing = {credential.mechanism for credential in credentials}
        return {mechanism: properties.HIDDEN if mechanism in existing else None for mechanism in keys}

    def is_visible(self, key: str, requested: ConfigValue) -> bool:
        return False

    def send(self, values: Values) -> Errors[str]:
        deleted = [mechanism for mechanism, value in values.items() if value is None]
        self.admin.alter_user_scram_credentials(self.entities.names[0], self._credentials, deleted)
        return {}

    def to_entry(self, previous: Values, new: Values) -> Document:
        added = {name: None for name in new if new[name] is not None and previous.get(name, name) is None}
        return self._entry_fields(ConfigsEdit(self.entities, added, new if added else {}))


class AddedPasswords(Passwords):
    """The credentials that an undo deletes. It does not matter if one is gone already."""

    def send(self, values: Values) -> Errors[str]:
        for mechanism in values:
            try:
                super().send({mechanism: None})
            except BrokerError as error:
                if error.code != ErrorCode.RESOURCE_NOT_FOUND:
                    raise
        return {}
