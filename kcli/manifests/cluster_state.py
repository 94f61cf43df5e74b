"""Read what a cluster has, as the same kind of value as a manifest. What cannot be read is a failure, never empty."""

from collections.abc import Callable, Collection, Iterable
from contextlib import suppress

from kcli.client.admin import Admin
from kcli.client.model import ConfigResource, Reassignment, Setting, Topic, TopicPartition
from kcli.client.model.acls import CLUSTER, ResourcePattern
from kcli.errors import Refused
from kcli.manifests.model import (
    ACLS,
    ALL_BROKERS,
    BROKERS,
    FEATURES,
    GRANTED,
    GROUPS,
    ID,
    PARTITIONS,
    QUOTAS,
    RANGE,
    REPLICAS,
    TOPICS,
    USERS,
    Resource,
    Scope,
    State,
    Values,
)
from kcli.manifests.plan import acl_sentences, names, values
from kcli.manifests.plan.diff import title
from kcli.manifests.plan.reading import THROTTLES
from kcli.manifests.settings_catalog import catalog
from kcli_protocol.errors import ErrorCode

KINDS = {TOPICS: "topic", GROUPS: "group", BROKERS: "broker"}
OWN_SOURCES = {TOPICS: "DYNAMIC_TOPIC_CONFIG", GROUPS: "DYNAMIC_GROUP_CONFIG", BROKERS: "DYNAMIC_BROKER_CONFIG"}
ALL_BROKERS_SOURCE = "DYNAMIC_DEFAULT_BROKER_CONFIG"
UNSUPPORTED = (ErrorCode.SECURITY_DISABLED, ErrorCode.UNSUPPORTED_VERSION)
NO_AUTHORIZER = "ACLs need a cluster with an authorizer, such as that of 'kcli cluster up --secure'."


def read_state(admin: Admin, named: Collection[Resource], scope: Scope | None = None) -> State:
    """The resources that are named or lie inside a scope, and maybe others. Raises Failure."""
    return StateReader(admin, named, scope).read()


def has_authorizer(admin: Admin) -> bool:
    try:
        admin.describe_acls(ResourcePattern("CLUSTER", CLUSTER, acl_sentences.LITERAL))
    except Refused as refused:
        return refused.code not in UNSUPPORTED
    return True


def config_resource(resource: Resource) -> ConfigResource:
    return ConfigResource(KINDS[resource.section], "" if resource == (BROKERS, ALL_BROKERS) else resource.name)


def moves_in_progress(admin: Admin) -> dict[TopicPartition, Reassignment]:
    """Empty for a user who has rights only on topics; that user cannot move replicas, either."""
    try:
        return {(move.topic, move.partition): move for move in admin.list_partition_reassignments()}
    except Refused as refused:
        if refused.code not in (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.UNSUPPORTED_VERSION):
            raise
        return {}


class StateReader:
    """omitted: after `read`, a line for each thing that the cluster has and a manifest cannot say"""

    def __init__(self, admin: Admin, named: Collection[Resource], scope: Scope | None) -> None:
        self._admin, self._named, self._scope = admin, {*named}, scope or {}
        self.omitted = list[str]()

    def read(self) -> State:
        readers: dict[str, Callable[[], State]] = {
            TOPICS: self._topics,
            ACLS: self._acls,
            USERS: self._users,
            QUOTAS: self._quotas,
            GROUPS: self._groups,
            BROKERS: self._brokers,
            FEATURES: self._features,
        }
        named_sections = {resource.section for resource in self._named}
        state = dict[Resource, Values]()
        for section, read_section in readers.items():
            if section in named_sections or names.covers_section(self._scope, section):
                try:
                    state.update((resource, fields) for resource, fields in read_section().items() if fields)
                except Refused as refused:
                    if section in named_sections or refused.code not in UNSUPPORTED:  # else it has none of them
                        advice = NO_AUTHORIZER if refused.code == ErrorCode.SECURITY_DISABLED else refused.advice
                        raise Refused(
                            refused.code, f"Cannot read the {section}: {refused.message}", advice
                        ) from refused
        return state

    def _select(self, section: str, list_names: Callable[[], Iterable[str]]) -> list[Resource]:
        """The named resources of a section, and those inside the scope."""
        listed = (Resource(section, name) for name in (list_names() if self._scope.get(section) else ()))
        managed = (resource for resource in listed if names.is_managed(self._scope, resource))
        return sorted({*managed, *(resource for resource in self._named if resource.section == section)})

    def _topics(self) -> State:
        selected = self._select(TOPICS, lambda: (topic.name for topic in self._admin.list_topics()))
        # A partition has more replicas while it moves, and a move may begin or end between two requests.
        moves = moves_in_progress(self._admin)
        topics = self._admin.describe_topics([resource.name for resource in selected])
        moves |= moves_in_progress(self._admin)
        settings = self._settings([Resource(TOPICS, topic.name) for topic in topics])
        return {
            resource: {ID: topic.id, PARTITIONS: str(len(topic.partitions)), REPLICAS: _replicas(topic, moves)}
            | settings[resource]
            for topic in topics
            if (resource := Resource(TOPICS, topic.name)) in settings and topic.partitions
        }

    def _settings(self, resources: Collection[Resource]) -> dict[Resource, dict[str, str]]:
        """The settings of the resources themselves, without inherited ones. Topics that are gone are left out."""
        responses = self._admin.describe_configs([*map(config_resource, resources)], defaults=()) if resources else {}
        settings = {}
        for resource in resources:
            response = responses[config_resource(resource)]
            if not isinstance(response, Refused):
                settings[resource] = self._own_settings(resource, response)
            elif response.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise Refused(response.code, f"{title(resource)}: {response.message}")
        return settings

    def _own_settings(self, resource: Resource, settings: Iterable[Setting]) -> dict[str, str]:
        source = ALL_BROKERS_SOURCE if resource == (BROKERS, ALL_BROKERS) else OWN_SOURCES[resource.section]
        types, own = catalog().types[resource.section], dict[str, str]()
        for setting in settings:
            if setting.source != source or setting.name in THROTTLES:
                continue
            if setting.value is None:
                self.omitted.append(f"{title(resource)}: {setting.name} is secret")
                continue
            own[setting.name] = setting.value
            with suppress(ValueError):  # another broker may have another type for it: then its text is compared
                own[setting.name] = values.exact_setting(setting.name, setting.value, types.get(setting.name))
        return own

    def _acls(self) -> State:
        sentences = dict[str, dict[str, str]]()
        for acl in self._admin.describe_acls():
            if acl_sentences.is_expressible(acl):
                sentences.setdefault(acl.entry.principal, {})[acl_sentences.sentence_of(acl)] = GRANTED
            else:
                self.omitted.append(f"{acl.entry.principal} has an ACL for {acl.pattern.name} that kcli does not know")
        return {Resource(ACLS, principal): fields for principal, fields in sentences.items()}

    def _users(self) -> State:
        state = {}
        for user, credentials in self._admin.describe_user_scram_credentials().items():
            if isinstance(credentials, Refused):
                raise credentials
            state[Resource(USERS, user)] = {scram.mechanism: str(scram.iterations) for scram in credentials}
        return state

    def _quotas(self) -> State:
        return {
            Resource(QUOTAS, names.entity_key(entity)): {name: values.quota_text(rate) for name, rate in quotas.items()}
            for kinds in names.ENTITY_KINDS
            for entity, quotas in self._admin.describe_client_quotas(dict.fromkeys(kinds, True)).items()
        }

    def _groups(self) -> State:
        def groups_with_settings() -> Iterable[str]:
            try:
                return self._admin.list_config_resources(KINDS[GROUPS])
            except Refused as refused:
                if refused.code != ErrorCode.UNSUPPORTED_VERSION:
                    raise
            self.omitted.append("these brokers cannot list the groups that have settings")
            return ()

        return self._settings(self._select(GROUPS, groups_with_settings))

    def _brokers(self) -> State:
        def ids() -> list[str]:
            return [ALL_BROKERS, *(str(broker.id) for broker in self._admin.describe_cluster().brokers)]

        return self._settings(self._select(BROKERS, ids))

    def _features(self) -> State:
        levels = {feature.name: str(feature.level) for feature in self._admin.describe_features().features}
        return {Resource(FEATURES, ""): levels}


def _replicas(topic: Topic, moves: dict[TopicPartition, Reassignment]) -> str:
    """The number of replicas without those that are still being copied."""
    counts = {
        len(move.replicas) - len(move.adding) if (move := moves.get((topic.name, row.id))) else len(row.replicas)
        for row in topic.partitions
    }
    return str(min(counts)) if len(counts) == 1 else f"{min(counts)}{RANGE}{max(counts)}"
