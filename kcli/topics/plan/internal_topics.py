"""The topics in which a cluster keeps its own state. Regular expressions and patterns never select them for a change.

Brokers flag only their coordinators' topics as internal (`kcli.client.model.INTERNAL_TOPICS`), and output that mirrors
Kafka's tools follows that flag.
"""

from collections.abc import Iterable, Mapping

POLICY = "cleanup.policy"
# What is lost if an internal topic loses records, or gets more partitions so that its keys map to other partitions.
LOSSES = {
    "__consumer_offsets": "consumer groups lose their committed offsets",
    "__transaction_state": "transactional producers lose their transactions",
    "__share_group_state": "share groups lose their progress",
    "__cluster_metadata": "the cluster loses its topics and configs",
    "__remote_log_metadata": "brokers lose track of the records in tiered storage",
    "_schemas": "the schema registry loses all schemas, and the records that use them can no longer be read",
}
OTHER_LOSS = "the cluster loses the records in it"


def is_internal(name: str, *, flagged: bool = False) -> bool:
    """Whether a topic is internal by its name, or `flagged` as internal by the brokers."""
    return flagged or name in LOSSES


def warning(name: str) -> str:
    """Return the warning about what is lost when this internal topic is changed."""
    return f"{name} is an internal topic: if it is changed, {LOSSES.get(name, OTHER_LOSS)}."


def warnings(names: Iterable[str]) -> list[str]:
    """A warning for each internal topic among these."""
    return [warning(name) for name in sorted(set(names)) if is_internal(name)]


def ends_compaction(new_configs: Mapping[str, object]) -> bool:
    """Return whether `new_configs` removes cleanup.policy (the value None) or sets it to include delete.

    Either lets retention delete the latest values of a compacted topic.
    """
    policy = new_configs.get(POLICY, "compact")
    return policy is None or "delete" in str(policy)


def internal_last(partition: tuple[str, int]) -> tuple[bool, str, int]:
    """Return a sort key that puts the partitions of the user's topics before those of internal topics."""
    topic, index = partition
    return is_internal(topic), topic, index
