"""The options of `kcli topics`, as its actions get them."""

from typing import NamedTuple

from kcli.topics.plan import selection as plan


class TopicsRequest(NamedTuple):
    topic: tuple[str, ...]
    topic_id: str | None
    partitions: int | None
    replication_factor: int | None
    replica_assignment: str | None
    config: tuple[str, ...]
    if_exists: bool
    if_not_exists: bool
    exclude_internal: bool
    internal: bool
    sizes: bool
    topics_with_overrides: bool
    under_replicated_partitions: bool
    unavailable_partitions: bool
    under_min_isr_partitions: bool
    at_min_isr_partitions: bool
    partition_size_limit_per_response: int
    dry_run: bool
    yes: bool

    @property
    def expression(self) -> str | None:
        """The regular expression that matches all typed topics; None if the line has no topic."""
        return ",".join(self.topic) if self.topic else None

    def conditions(self) -> list[str]:
        """Return the partition filters that are set, such as --under-replicated-partitions; empty if there are none."""
        flags = {
            plan.UNDER_REPLICATED: self.under_replicated_partitions,
            plan.UNDER_MIN_ISR: self.under_min_isr_partitions,
            plan.AT_MIN_ISR: self.at_min_isr_partitions,
            plan.UNAVAILABLE: self.unavailable_partitions,
        }
        return [condition for condition, is_set in flags.items() if is_set]

    def selects_by_configs(self) -> bool:
        return self.topics_with_overrides or not {plan.UNDER_MIN_ISR, plan.AT_MIN_ISR}.isdisjoint(self.conditions())

    def requests_internal(self) -> bool:
        """Return whether the terminal view shows internal topics like others, and not as a summary in one line."""
        return self.internal or bool(self.topic) or self.topic_id is not None
