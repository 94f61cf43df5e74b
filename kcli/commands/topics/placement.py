"""What `kcli topics create` and `alter` say about the placement rules of a context."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.command_line import suggestions
from kcli.errors import Failure, few_of
from kcli.printing import print_message
from kcli.reassignments.topic_creation import find_rules

if TYPE_CHECKING:
    from kcli.reassignments.topic_placement import TopicPlacement

Assignments = Mapping[str, Sequence[Sequence[int]]]


def announce(rules: TopicPlacement, assignments: Assignments, *, dry_run: bool) -> dict[str, dict[str, object]]:
    """Name the file that has placed the new partitions of these topics, and return each topic's fields for JSON."""
    for name, assignment in assignments.items():
        brokers = ", ".join(map(str, sorted({broker for replicas in assignment for broker in replicas})))
        verb = "Would place" if dry_run else "Placed"
        print_message(f"{verb} the new partitions of {name} by {rules.origin}. Their brokers: {brokers}.")
    return {
        name: {"placement": {"rulesFile": rules.path, "replicas": [*map(list, assignment)]}}
        for name, assignment in assignments.items()
    }


def warn_of_violations(
    admin: Admin, first_partitions: Mapping[str, int], typed: Assignments | None, *, dry_run: bool
) -> None:
    """Warn if new partitions, which were sent as typed, break a rule. The change has succeeded, so this never fails.

    first_partitions  the number of each topic's first new partition
    typed             the replicas of the new partitions; None if the brokers choose them
    """
    try:
        rules = find_rules(admin, first_partitions.keys())
        if rules is None:
            return
        # A topic that grows keeps its replication factor.
        grown = [name for name, first in first_partitions.items() if first]
        if typed is not None:
            replicas = {
                TopicPartition(name, number): tuple(brokers)
                for name, first in first_partitions.items()
                for number, brokers in enumerate(typed[name], start=first)
            }
            misplaced = rules.misplaced_among(replicas, grown)
        else:
            existing = [] if dry_run else rules.misplaced(first_partitions.keys(), grown)
            misplaced = [key for key in existing if key.partition >= first_partitions[key.topic]]
    except Failure as failure:
        print_message(f"Warning: the placement rules were not checked: {failure.message}")
        return
    if misplaced:
        print_message(f"Warning: in violation of {rules.origin}: {few_of([*map(str, misplaced)])}.")
        if not dry_run:
            print_message(f"To preview the correction: {suggestions.suggest_command('reassign', 'place')}")
