"""Places new partitions by the placement rules of the command's context, and finds the partitions that break them."""

from collections.abc import Callable, Collection, Mapping, Sequence

from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.model import CreatedTopic, NewTopic, Topic, TopicPartition
from kcli.command_line.protection import current_connection
from kcli.errors import BrokerError, Failure
from kcli.reassignments import queries
from kcli.reassignments.layout import build_layout, with_confirmed_health
from kcli.reassignments.model import Placement, PlacementRule, ReplicaLayout, Replicas
from kcli.reassignments.planner.replica_placement import place_replicas, rule_by_topic, with_rules
from kcli.reassignments.planner.rule_violations import misplaced_partitions
from kcli.reassignments.rules.partition_status import partitions_of
from kcli.reassignments.runs import policy
from kcli.reassignments.runs.policy import RulesFile
from kcli.topics.factors import read_moves

# A mistyped count must not exhaust the memory before the brokers can reject it.
MAX_NEW_PARTITIONS = 100_000
Assignment = tuple[Replicas, ...]  # the replicas of consecutive partitions


class UnmetRule(Failure):
    """New partitions cannot be placed as their rule specifies."""


class TopicPlacement:
    """The placement rules that match some topics. `rules` has the rule of each of these topics."""

    def __init__(self, admin: Admin, rules_file: RulesFile, rules: Mapping[str, PlacementRule]) -> None:
        self._admin = admin
        self._file = rules_file
        self.rules = rules
        self.path = rules_file.path
        self.origin = f"the placement rules of context '{rules_file.context}' ({rules_file.path})"

    def check_factor(self, topic: str, factor: int | None) -> None:
        """Raise UnmetRule if a topic's rule specifies another replication factor."""
        required = self.rules[topic].factor
        if required and factor and required != factor:
            raise UnmetRule(
                f"Topic {topic} cannot have replication factor {factor}: {self.origin} require {required}",
                f"Specify {required}, or change the rule.",
            )

    def place_topics(
        self, topics: Sequence[NewTopic], on_unmet_rule: Callable[[str], None] | None = None
    ) -> list[NewTopic | BrokerError]:
        """Give each topic that has a rule an assignment, or the error with which the brokers would reject it.

        A topic keeps the assignment that it has. Raises UnmetRule, unless `on_unmet_rule` takes a warning instead.
        """
        try:
            return self._place_together(topics)
        except UnmetRule:
            if on_unmet_rule is None:
                raise
        planned = list[NewTopic | BrokerError]()
        for topic in topics:
            try:
                planned += self._place_together([topic])
            except UnmetRule as failure:
                planned.append(topic)
                if factor := topic.replication_factor:
                    on_unmet_rule(f"Topic {topic.name} gets replication factor {factor}, against {self.origin}.")
                else:
                    on_unmet_rule(f"The brokers place topic {topic.name}. {failure.message}")
        return planned

    def _place_together(self, topics: Sequence[NewTopic]) -> list[NewTopic | BrokerError]:
        ruled = [
            topic._replace(replication_factor=topic.replication_factor or self.rules[topic.name].factor)
            for topic in topics
            if topic.name in self.rules and not topic.assignment
        ]
        # An assignment excludes the brokers' default counts, which only the controller knows.
        responses = self._admin.create_topics(ruled, validate_only=True) if ruled else ()
        results: dict[str, NewTopic | BrokerError] = {topic.name: topic for topic in topics}
        factors = dict[TopicPartition, int]()
        for topic, response in zip(ruled, responses, strict=True):
            if isinstance(response, BrokerError):
                results[topic.name] = response
                continue
            self.check_factor(topic.name, topic.replication_factor)
            count, factor = self._counts(topic, response)
            factors |= {TopicPartition(topic.name, number): factor for number in range(count)}
        assignments = self._place(factors)
        for topic in ruled:
            if topic.name in assignments:
                results[topic.name] = NewTopic(topic.name, assignment=assignments[topic.name], configs=topic.configs)
        return [*results.values()]

    def _counts(self, topic: NewTopic, validated: CreatedTopic) -> tuple[int, int]:
        count = topic.partitions or validated.partitions
        factor = topic.replication_factor or validated.replication_factor
        if count < 1 or factor < 1:
            raise UnmetRule(
                f"Cannot place topic {topic.name} by {self.origin}: the brokers do not report their default counts",
                "Specify its number of partitions and its replication factor.",
            )
        return count, factor

    def place_partitions(self, topics: Sequence[Topic], counts: Mapping[str, int]) -> dict[str, Assignment]:
        """Return the replicas of the partitions that the topics with a rule gain. Raises UnmetRule.

        Brokers accept only as many replicas as the existing partitions have, whatever factor the rule specifies.
        """
        ruled = [topic for topic in topics if topic.name in self.rules and topic.partitions]
        if sum(counts[topic.name] - len(topic.partitions) for topic in ruled) > MAX_NEW_PARTITIONS:
            raise UnmetRule(
                f"Cannot place more than {MAX_NEW_PARTITIONS:,} new partitions", "Add them in several steps."
            )
        factors = {
            TopicPartition(topic.name, number): len(topic.partitions[0].replicas)
            for topic in ruled
            for number in range(len(topic.partitions), counts[topic.name])
        }
        return self._place(factors)

    def _place(self, factors: Mapping[TopicPartition, int]) -> dict[str, Assignment]:
        """Choose the replicas of new partitions, which are given in the order of their numbers."""
        if not factors:
            return {}
        layout = self._query_layout()
        # Stale metadata may still show a topic that has been deleted.
        new_topics = {topic for topic, number in factors if number == 0}
        existing = {key: replicas for key, replicas in layout.partitions.items() if key.topic not in new_topics}
        layout = self._with_policy(layout._replace(partitions=existing | dict.fromkeys(factors, ())))
        brokers = frozenset(layout.brokers)
        try:
            moves = place_replicas(layout, {key: Placement(brokers, factor) for key, factor in factors.items()})
        except Failure as failure:
            message = f"Cannot follow {self.origin}: {failure.message}"
            advice = failure.advice if failure.command else f"{failure.advice} You can also change the rule."
            raise UnmetRule(message, advice, command=failure.command) from failure
        assignments = dict[str, list[Replicas]]()
        for partition in factors:
            assignments.setdefault(partition.topic, []).append(moves[partition])
        return {topic: tuple(assignment) for topic, assignment in assignments.items()}

    def _query_layout(self) -> ReplicaLayout:
        """Read as much of the cluster as this user may: creating a topic needs no permission for the disks."""
        admin = self._admin
        brokers = admin.describe_cluster().brokers
        partitions = partitions_of(admin.describe_topics())
        with admin.within(queries.QUERY_TIMEOUT_MS):
            log_dirs = if_allowed(lambda: queries.describe_log_dirs(admin, [broker.id for broker in brokers]))
        layout = build_layout(brokers, partitions, {} if isinstance(log_dirs, Unknown) else log_dirs)
        return with_confirmed_health(admin, layout)

    def _with_policy(self, layout: ReplicaLayout) -> ReplicaLayout:
        return policy.with_maintenance(with_rules(layout, self._file.rules), self._admin.cluster_id())

    def misplaced(self, names: Collection[str], fixed_factors: Collection[str] = ()) -> list[TopicPartition]:
        """Return the existing partitions of these topics that do not follow their rule.

        fixed_factors  the topics whose replication factor is not checked
        """
        ruled = sorted(self.rules.keys() & names)
        topics = self._admin.describe_topics(ruled) if ruled else ()
        moving = {move.topic_partition for moves in read_moves(self._admin, topics).values() for move in moves}
        replicas = {key: state.replicas for key, state in partitions_of(topics).items() if key not in moving}
        return self.misplaced_among(replicas, fixed_factors)

    def misplaced_among(
        self, replicas: Mapping[TopicPartition, Replicas], fixed_factors: Collection[str] = ()
    ) -> list[TopicPartition]:
        """Return the partitions that would not follow their rule with these replicas."""
        ruled = {partition: brokers for partition, brokers in replicas.items() if partition.topic in self.rules}
        if not ruled:
            return []
        brokers = {broker.id: broker for broker in self._admin.describe_cluster().brokers}
        return misplaced_partitions(self._with_policy(ReplicaLayout(brokers, ruled)), fixed_factors)


def placement_of(admin: Admin, names: Collection[str], connection: Connection | None = None) -> TopicPlacement | None:
    """Return the rules of a connection's context for these topics; None if no rule matches one of them.

    The default is the connection of the running command. Raises Failure if the rules cannot be read.
    """
    connection = connection or current_connection()
    rules_file = policy.placement_rules(None, connection) if connection and names else None
    if rules_file is None or not rule_by_topic(names, rules_file.rules):
        return None
    # A rule that is the name of an existing topic matches only that topic.
    matches = rule_by_topic({*names, *(topic.name for topic in admin.list_topics())}, rules_file.rules)
    rules = {name: matches[name] for name in names if name in matches}
    return TopicPlacement(admin, rules_file, rules) if rules else None
