"""The options of each action of `kcli topics`."""

from typing import NamedTuple

from kcli.command_line.list_options import ListOptions
from kcli.topics.plan import selection as plan


class ListRequest(NamedTuple):
    topic: tuple[str, ...]
    exclude_internal: bool
    internal: bool
    sizes: bool
    traffic: bool
    since: str | None
    listing: ListOptions

    def shows_traffic(self) -> bool:
        return self.traffic or self.since is not None or self.listing.sort in ("traffic", "-traffic")


class DescribeRequest(NamedTuple):
    topic: tuple[str, ...]
    topic_id: str | None
    if_exists: bool
    exclude_internal: bool
    internal: bool
    sizes: bool
    traffic: bool
    since: str | None
    watch: bool
    topics_with_overrides: bool
    under_replicated_partitions: bool
    unavailable_partitions: bool
    under_min_isr_partitions: bool
    at_min_isr_partitions: bool
    partition_size_limit_per_response: int

    def shows_traffic(self) -> bool:
        return self.traffic or self.since is not None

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


class CreateRequest(NamedTuple):
    topic: tuple[str, ...]
    partitions: int | None
    replication_factor: int | None
    replica_assignment: str | None
    like: str | None
    config: tuple[str, ...]
    if_not_exists: bool
    dry_run: bool


class AlterRequest(NamedTuple):
    topic: tuple[str, ...]
    topic_id: str | None
    partitions: int
    replica_assignment: str | None
    if_exists: bool
    dry_run: bool
    yes: bool


class DeleteRequest(NamedTuple):
    topic: tuple[str, ...]
    topic_id: str | None
    if_exists: bool
    dry_run: bool
    yes: bool


def expression(topics: tuple[str, ...]) -> str | None:
    """Return the regular expression that matches all typed topics; None if the line has no topic."""
    return ",".join(topics) if topics else None
