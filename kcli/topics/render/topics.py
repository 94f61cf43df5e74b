"""The output of kafka-topics.sh, and data for --output json."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model import ZERO_ID, CreatedTopic, Partition, Topic, TopicDescription, TopicListing, TopicPartition
from kcli.errors import few_lines, few_of
from kcli.text.joining import join_ids
from kcli.text.units import count_of, format_duration, format_size

# A config value with more digits is Java's largest long, which means that there is no limit.
MAX_DIGITS = 18
MAX_NAMED = 10  # topics in one line
MAX_LISTED = 50  # topics in a prompt


def names(topics: Sequence[TopicListing]) -> str:
    """One name per line; an empty line if there are none."""
    return "\n".join(topic.name for topic in topics) + "\n"


def header(description: TopicDescription) -> str:
    """Format a topic's line of --describe, with tab-separated fields.

    A space follows each colon, even without a value.
    """
    topic = description.topic
    fields = [f"Topic: {topic.name}"]
    if topic.id != ZERO_ID:
        fields.append(f"TopicId: {topic.id}")
    fields.append(f"PartitionCount: {len(topic.partitions)}")
    fields.append(f"ReplicationFactor: {description.replication_factor}")
    # Brokers do not return sensitive values: Java prints null.
    configs = [f"{config.name}={'null' if config.value is None else config.value}" for config in description.configs]
    fields.append(f"Configs: {','.join(configs)}")
    return "\t".join(fields) + "\n"


def partition(description: TopicDescription, partition: Partition) -> str:
    """Format one partition's tab-indented line of `topics --describe`: leader, replicas, ISR and ELR."""
    move = description.moves.get(partition.id)
    fields = [
        f"\tTopic: {description.topic.name}",
        f"Partition: {partition.id}",
        f"Leader: {'none' if partition.leader is None else partition.leader}",
        f"Replicas: {join_ids(partition.replicas)}",
        f"Isr: {join_ids(partition.isr)}",
    ]
    if move:
        fields += [f"Adding Replicas: {join_ids(move.adding)}", f"Removing Replicas: {join_ids(move.removing)}"]
    fields += [f"Elr: {_ids_if_known(partition.elr)}", f"LastKnownElr: {_ids_if_known(partition.last_known_elr)}"]
    return "\t".join(fields) + "\n"


def listing_data(topics: Iterable[TopicListing]) -> list[dict[str, object]]:
    """Return the topic list for --output json."""
    return [{"topic": topic.name, "id": topic.id, "internal": topic.internal} for topic in topics]


def data(
    description: TopicDescription,
    partitions: Iterable[Partition],
    sizes: Mapping[TopicPartition, Mapping[str, object]] = {},
) -> dict[str, object]:
    """Return a topic for --output json, with the requested partitions, each extended by its fields in `sizes`."""
    return {
        "topic": description.topic.name,
        "id": description.topic.id,
        "internal": description.topic.internal,
        "partitionCount": len(description.topic.partitions),
        "replicationFactor": description.replication_factor or None,
        "configs": {config.name: config.value for config in description.configs},
        "partitions": [
            {
                **_partition_data(description, partition),
                **sizes.get(TopicPartition(description.topic.name, partition.id), {}),
            }
            for partition in partitions
        ],
    }


def _partition_data(description: TopicDescription, partition: Partition) -> dict[str, object]:
    move = description.moves.get(partition.id)
    fields: dict[str, object] = {
        "partition": partition.id,
        "leader": partition.leader,
        "leaderEpoch": partition.leader_epoch,
        "replicas": list(partition.replicas),
        "isr": list(partition.isr),
        "elr": None if partition.elr is None else list(partition.elr),
        "lastKnownElr": None if partition.last_known_elr is None else list(partition.last_known_elr),
        "offlineReplicas": list(partition.offline),
    }
    if move:
        fields |= {"addingReplicas": list(move.adding), "removingReplicas": list(move.removing)}
    return fields


def _ids_if_known(brokers: tuple[int, ...] | None) -> str:
    return "N/A" if brokers is None else join_ids(brokers)


def created(topic: CreatedTopic, configs: Mapping[str, str], *, dry_run: bool) -> str:
    if not dry_run:
        return f"Created topic {topic.name}.\n"
    partitions = count_of(topic.partitions, "partition") if topic.partitions > 0 else "default number of partitions"
    factor = (
        f"replication factor {topic.replication_factor}"
        if topic.replication_factor > 0
        else "default replication factor"
    )
    lines = "".join(f"  {name}={value}{_with_unit(name, value)}\n" for name, value in configs.items())
    return f"Would create topic {topic.name}: {partitions}, {factor}.\n{lines}"


def _with_unit(name: str, value: str) -> str:
    """Return a time or size config in readable units, such as " (30 ms)"; "" for other configs and special values."""
    digits = value.strip()
    if not (digits.isascii() and digits.isdigit() and len(digits) <= MAX_DIGITS):
        return ""
    number = int(digits)
    if name.endswith(".ms"):
        return f" ({number} ms)" if number < 1000 else f" ({format_duration(number / 1000)})"
    return f" ({format_size(number)})" if name.endswith(".bytes") else ""


def ignored_assignments_note(topic: str, partitions: Sequence[int]) -> str:
    names = few_of([f"{topic}-{partition}" for partition in partitions])
    return f"--replica-assignment is ignored for existing partitions: {names}. To move them: kcli reassign --help"


def created_data(topic: CreatedTopic) -> dict[str, object]:
    """Return a created topic for --output json."""
    return {
        "topic": topic.name,
        "id": None if topic.id == ZERO_ID else topic.id,
        "partitionCount": topic.partitions if topic.partitions > 0 else None,
        "replicationFactor": topic.replication_factor if topic.replication_factor > 0 else None,
    }


def grown_topics(topics: Iterable[tuple[str, int, int]], *, dry_run: bool) -> str:
    """Format the result of --alter. Each topic is given as (name, partitions before, partitions after)."""
    verb = "Would grow" if dry_run else "Grew"
    return "".join(
        f"{verb} topic {name} from {before} to {count_of(after, 'partition')}.\n" for name, before, after in topics
    )


def grown_data(
    topics: Iterable[tuple[str, int, int]], more_fields: Mapping[str, Mapping[str, object]]
) -> list[dict[str, object]]:
    """Return the topics that got more partitions, for --output json."""
    return [{"topic": name, "from": before, "to": after, **more_fields.get(name, {})} for name, before, after in topics]


def deleted(topics: Iterable[Topic], *, dry_run: bool) -> str:
    verb = "Would delete" if dry_run else "Deleted"
    return "".join(
        f"{verb} topic {topic.name} with {count_of(len(topic.partitions), 'partition')}.\n" for topic in topics
    )


def uncontrolled(reason: str, silent: Sequence[int]) -> list[str]:
    """Return warnings that the output may be outdated because no controller responds.

    `silent` lists unresponsive brokers.
    """
    lines = [f"Reassignments are unknown, and the leaders may be out of date: {reason}"]
    return [*lines, f"No response from broker{('s' if silent[1:] else '')} {join_ids(silent)}."] if silent else lines


def spared_note(typed_name: str, names: Sequence[str]) -> str:
    """Return a note that `typed_name` was taken literally, so topics that match it as a regex are unchanged."""
    return f"{_names_with_verb(names)} not changed: '{typed_name}' is treated as a name, not a regular expression."


def internal_topics_note(names: Sequence[str]) -> str:
    """Return a note that a regular expression matches internal topics, which are not changed."""
    return f"{_names_with_verb(names)} not changed: internal topics must be specified by their exact name."


def listed_names(names: Sequence[str]) -> list[str]:
    """Return the lines that list the topics above a confirmation prompt."""
    return [f"  {line}" for line in few_lines(names, MAX_LISTED)]


def question(action: str, names: Sequence[str]) -> str:
    """Return the confirmation prompt for changing topics, with an `action` such as "Delete"."""
    topics = f"these {len(names)} topics" if len(names) > MAX_LISTED else "these topics" if names[1:] else "this topic"
    return f"{action} {topics}?"


def few_names(names: Sequence[str]) -> str:
    """Join the first MAX_NAMED topic names, followed by a count of the rest, as in "a, b and 17 more"."""
    return few_of(names, most=MAX_NAMED)


def _names_with_verb(names: Sequence[str]) -> str:
    return f"{few_names(names)} {'is' if len(names) == 1 else 'are'}"
