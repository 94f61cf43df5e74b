"""Topics in a manifest. The fields of a topic are PARTITIONS, REPLICAS and its own configs.

In a cluster it also has an ID. An edit of the ID creates or deletes the topic.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import ClassVar

from kcli.client.admin import Admin
from kcli.client.model import CreatedTopic, NewTopic, Reassignment, Topic, TopicPartition
from kcli.errors import BrokerError
from kcli.manifests.kinds.configs import ConfigsKind
from kcli.manifests.kinds.kind import Batch, Query, Rejections, rejections_of, replaced_values
from kcli.manifests.model import (
    ID,
    PARTITIONS,
    RANGE,
    REPLICAS,
    TOPICS,
    UNKNOWN_REPLICAS,
    UNSPECIFIED,
    Catalog,
    Change,
    Edit,
    Node,
    Path,
    Scope,
    Severity,
    State,
    Step,
    Values,
)
from kcli.manifests.notation import rules, values
from kcli.manifests.notation.node_reader import NodeReader
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs.ended_moves import with_newest_replicas
from kcli.reassignments.topic_creation import create_topics, find_rules
from kcli.reassignments.topic_placement import placement_of
from kcli.topics.changes import delete_existing_topics
from kcli.topics.plan import internal_topics, min_isr
from kcli.topics.plan.selection import MIN_ISR, NEW_NAME, NEW_NAME_RULE
from kcli_protocol.errors import ErrorCode

RESERVED_PREFIX = "__"
MAX_COUNTS = {PARTITIONS: (1 << 31) - 1, REPLICAS: (1 << 15) - 1}
TOPIC_FIELDS = {"num.partitions": PARTITIONS, "replication.factor": REPLICAS, "replication-factor": REPLICAS}
# Every topic has these fields, so they are not extra if a manifest leaves them out.
NEVER_EXTRA = (ID, PARTITIONS, REPLICAS)


class Topics(ConfigsKind):
    section = TOPICS
    noun = "topic"
    scope_keys = (TOPICS,)
    configs_step = Step.TOPIC_CONFIGS
    other_fields = (PARTITIONS, REPLICAS)
    activities: ClassVar = {
        Step.CREATE_TOPICS: "Creating topics",
        Step.ADD_REPLICAS: "Adding replicas",
        Step.TOPIC_CONFIGS: "Changing topic configs",
        Step.REMOVE_REPLICAS: "Removing replicas",
        Step.ADD_PARTITIONS: "Adding partitions",
        Step.DELETE_TOPICS: "Deleting topics",
    }
    validated_steps = (Step.CREATE_TOPICS, Step.TOPIC_CONFIGS, Step.ADD_PARTITIONS)

    def field_of(self, key: str) -> str:
        return TOPIC_FIELDS.get(key, key)

    def is_internal(self, name: str) -> bool:
        return name.startswith(RESERVED_PREFIX) or internal_topics.is_internal(name)

    def name_problem(self, name: str) -> str | None:
        if not NEW_NAME.fullmatch(name):
            return NEW_NAME_RULE
        if name.startswith(RESERVED_PREFIX):
            return "topics that begin with __ are internal; change them with kcli configs"
        return None

    def read_section(self, reader: NodeReader, document: Mapping[str, Node], scope: Scope | None) -> State:
        """Parse a manifest's topics, after the `defaults` and `require` sections, which apply to every topic."""
        if "defaults" in document:
            reader.defaults = super().read_file(reader, document["defaults"], ("defaults",))
        self._read_rules(reader, document.get("require"))
        return super().read_section(reader, document, scope)

    def _read_rules(self, reader: NodeReader, node: Node | None) -> None:
        for field, child in reader.mapping(node, ("require",)).items():
            path = ("require", field)
            if field not in (rules.NAME, *self.other_fields, *reader.catalog.types[TOPICS]):
                reader.report(child, path, *self.unknown_config(reader.catalog, field))
            for text, item in reader.texts(child, path):
                try:
                    reader.rules.append((rules.parse_rule(field, text, reader.catalog), item))
                except ValueError as error:
                    reader.report(item, path, str(error))

    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        own_nodes = node.value if isinstance(node.value, Mapping) else {}
        fields = {name: value for name, value in reader.defaults.items() if name not in own_nodes}
        fields.update(super().read_file(reader, node, path))
        for rule, source in reader.rules:
            value = path[-1] if rule.field == rules.NAME else fields.get(rule.field)
            if not rules.is_met(rule, value):
                shown = "not set" if value is None else self.short_value(rule.field, value)
                message = f"the value is {shown}, but {source.file}, line {source.line} requires {rule.text}"
                reader.report(own_nodes.get(rule.field, node), (*path, rule.field), message, Severity.BROKEN_RULE)
        if MIN_ISR in fields and REPLICAS in fields and int(fields[MIN_ISR]) > int(fields[REPLICAS]):
            message = f"{MIN_ISR} is larger than its {fields[REPLICAS]} replica(s): producers with acks=all may fail"
            reader.report(node, path, message, Severity.WARNING)
        return fields

    def exact_field(self, catalog: Catalog, name: str, text: str) -> str:
        if name in MAX_COUNTS:
            return values.whole_number(text, 1, MAX_COUNTS[name])
        return super().exact_field(catalog, name, text)

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        names = self.select(query, lambda: (topic.name for topic in admin.list_topics()))
        topics, moves = _topics_and_moves(admin, names)
        configs = self.read_configs(admin, query, [topic.name for topic in topics])
        return {
            topic.name: {ID: topic.id, PARTITIONS: str(len(topic.partitions)), REPLICAS: _replicas(topic, moves)}
            | configs[topic.name]
            for topic in topics
            if topic.name in configs and topic.partitions
        }

    def edit(self, desired: Values, current: Values | None, *, set_passwords: bool) -> Edit:
        if current is None:
            return {ID: UNSPECIFIED, **desired}
        if current.get(REPLICAS) == UNKNOWN_REPLICAS:
            desired = {field: value for field, value in desired.items() if field != REPLICAS}
        return super().edit(desired, current, set_passwords=set_passwords)

    def removal(self, name: str, desired: Values | None, current: Values) -> Edit:
        if desired is None:
            return dict.fromkeys(current)
        return dict.fromkeys(field for field in current if field not in desired and field not in NEVER_EXTRA)

    def steps(self, current: Values, edit: Edit) -> Mapping[Step, Edit]:
        if ID not in edit:
            return super().steps(current, edit)
        return {Step.DELETE_TOPICS: dict.fromkeys(current)} if edit[ID] is None else {Step.CREATE_TOPICS: dict(edit)}

    def step(self, field: str, old: str | None, new: str | None) -> Step:
        if field == PARTITIONS:
            return Step.ADD_PARTITIONS
        if field == REPLICAS:
            fewest = int(str(old).partition(RANGE)[0])
            return Step.ADD_REPLICAS if int(str(new)) > fewest else Step.REMOVE_REPLICAS
        return self.configs_step

    def why_rejected(self, change: Change, *, set_passwords: bool) -> Iterator[str]:
        for field, old, new in replaced_values(change):
            if field == PARTITIONS and int(new) < int(old):
                yield (
                    f"{self.title(change.resource.name)} has {old} partitions and cannot be reduced to {new}: "
                    f"Kafka cannot remove partitions. Specify {old}, or migrate to a new topic."
                )

    def why_permanent(self, field: str, old: str | None) -> str | None:
        if field == PARTITIONS:
            return f"its previous {old} partition(s), because Kafka cannot remove partitions"
        if field == REPLICAS and RANGE in (old or ""):
            return f"its partitions had different numbers of replicas, {old}; see kcli reassign rollback"
        return None

    def send(self, admin: Admin, batch: Batch) -> Rejections:
        """Send a batch of topic changes.

        Replica changes are not sent here: `replicas.py` runs a reassignment for them. Raises UnmetRule.
        """
        changes = batch.changes
        validate_only = batch.validate_only
        if batch.step == Step.CREATE_TOPICS:
            return rejections_of(changes, _create_topics(admin, batch))
        if batch.step == Step.ADD_PARTITIONS:
            counts = {change.resource.name: int(str(change.new[PARTITIONS])) for change in changes}
            assignments = None
            # The plan for a new factor has checked the rule, which the present factor may not fit.
            if placement := placement_of(admin, counts.keys() - batch.pending_factors):
                assignments = placement.place_partitions(admin.describe_topics([*placement.rules]), counts)
            responses = admin.create_partitions(counts, assignments, validate_only=validate_only)
            return rejections_of(changes, [responses[name] for name in counts])
        if batch.step == Step.DELETE_TOPICS:
            deletions = delete_existing_topics(admin, {change.resource.name: str(change.old[ID]) for change in changes})
            return rejections_of(changes, [deletions[change.resource.name] for change in changes])
        assert batch.step == Step.TOPIC_CONFIGS, batch.step
        return super().send(admin, batch)


def moves_in_progress(admin: Admin) -> dict[TopicPartition, Reassignment]:
    """Return the ongoing reassignments.

    A user with only topic permissions sees none, and cannot move replicas either.
    """
    try:
        return {move.topic_partition: move for move in admin.list_partition_reassignments()}
    except BrokerError as error:
        if error.code not in (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.UNSUPPORTED_VERSION):
            raise
        return {}


def read_replica_counts(admin: Admin, names: Sequence[str]) -> dict[TopicPartition, int]:
    """Return the number of replicas of each partition of these topics, without those that are still being added."""
    topics, moves = _topics_and_moves(admin, names)
    return {partition: count for topic in topics for partition, count in _replica_counts(topic, moves).items()}


def read_target_replicas(admin: Admin, names: Sequence[str]) -> dict[TopicPartition, Sequence[int]]:
    """Return the replicas that each partition of these topics will have when its reassignment, if any, has ended."""
    topics, moves = _topics_and_moves(admin, names)
    return {key: moves[key].target if key in moves else state.replicas for key, state in partitions_of(topics).items()}


def _topics_and_moves(admin: Admin, names: Sequence[str]) -> tuple[Sequence[Topic], dict[TopicPartition, Reassignment]]:
    # A partition has more replicas while it moves, and a move may begin or end between two requests.
    moves = moves_in_progress(admin)
    topics = admin.describe_topics(names)
    moves |= moves_in_progress(admin)
    return with_newest_replicas(admin, topics, moves), moves


def _replica_counts(topic: Topic, moves: Mapping[TopicPartition, Reassignment]) -> dict[TopicPartition, int]:
    counts = {}
    for partition in topic.partitions:
        key = TopicPartition(topic.name, partition.id)
        move = moves.get(key)
        counts[key] = len(move.replicas) - len(move.adding) if move else len(partition.replicas)
    return counts


def _replicas(topic: Topic, moves: Mapping[TopicPartition, Reassignment]) -> str:
    """Return a topic's replication factor, or the range of factors if the partitions differ.

    Replicas that are still being added are not counted.
    """
    counts = {*_replica_counts(topic, moves).values()}
    if 0 in counts:
        return UNKNOWN_REPLICAS
    return str(min(counts)) if len(counts) == 1 else f"{min(counts)}{RANGE}{max(counts)}"


def _create_topics(admin: Admin, batch: Batch) -> Sequence[CreatedTopic | BrokerError]:
    topics = [*map(_new_topic, batch.changes)]
    results = create_topics(
        admin,
        topics,
        find_rules(admin, [topic.name for topic in topics]),
        send=lambda placed: admin.create_topics(placed, validate_only=batch.validate_only),
        # An undo cannot choose another replication factor.
        on_unmet_rule=batch.warn if batch.is_undo else None,
    )
    created = [
        min_isr.of_created(topic, result)
        for topic, result in zip(topics, results, strict=True)
        if isinstance(result, CreatedTopic)
    ]
    for warning in min_isr.warnings(created):
        batch.warn(warning)
    return results


def _new_topic(change: Change) -> NewTopic:
    configs = {name: value for name, value in change.new.items() if value is not None and name != ID}
    partitions, replicas = (int(configs.pop(name)) if name in configs else None for name in (PARTITIONS, REPLICAS))
    return NewTopic(change.resource.name, partitions, replicas, configs=configs)
