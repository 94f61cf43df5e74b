"""kcli topics --create, --alter and --delete: what they cost, their prompts, and the changes themselves."""

import sys
from collections.abc import Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kcli.changes.execution import carry_out
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.client.model import CreatedTopic, NewTopic, Topic
from kcli.command_line import confirmation, prompts
from kcli.command_line.confirmation import Prompt
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import Refused
from kcli.printing import print_message
from kcli.topics import usage
from kcli.topics.changes import TopicCreation, TopicDeletion, TopicGrowth
from kcli.topics.plan import internal_topics
from kcli.topics.render import topics as render
from kcli_protocol.special_timestamps import LATEST


class ChosenTopics(NamedTuple):
    """The topics of a change, and how the user has asked for it."""

    topics: Sequence[Topic]
    by_expression: bool
    dry_run: bool
    yes: bool

    @property
    def names(self) -> list[str]:
        return [topic.name for topic in self.topics]

    @property
    def internal_warnings(self) -> list[str]:
        internal = [topic for topic in self.topics if internal_topics.is_internal(topic.name, flagged=topic.internal)]
        return [internal_topics.warning(topic.name) for topic in internal]


def create(admin: Admin, topic: NewTopic) -> CreatedTopic | Refused:
    creation = TopicCreation(admin, [topic])
    return carry_out(creation.plan("create"))[topic.name] or creation.created[topic.name]


def grow(
    admin: Admin, chosen: ChosenTopics, partitions: int, assignments: Mapping[str, Sequence[Sequence[int]]] | None
) -> Errors[str]:
    growing = [topic for topic in chosen.topics if len(topic.partitions) < partitions]
    keyed = usage.topics_with_keys(admin, growing) if growing and not is_script_call() else []
    effects = [render.moved_keys_warning(keyed)] if keyed else []
    if chosen.dry_run:
        _warn([*effects, *chosen.internal_warnings])
        counts = dict.fromkeys(chosen.names, partitions)
        return admin.create_partitions(counts, assignments, validate_only=True) if counts else {}
    prompt = _prompt(chosen, effects, "Add partitions to", "Nothing was changed.")
    if prompt is None or chosen.yes:
        _warn(effects)
    return carry_out(TopicGrowth(admin, chosen.topics, assignments).plan("alter", partitions), prompt)


def delete(admin: Admin, chosen: ChosenTopics) -> Errors[str]:
    is_watched = sys.stderr.isatty() if chosen.dry_run else prompts.can_prompt() and not chosen.yes
    counts = usage.count_records(admin, dict.fromkeys(chosen.names, LATEST)) if is_watched and chosen.topics else {}
    effects = usage.loss_lines(admin, chosen.names, counts) if is_watched else []
    if chosen.dry_run:
        _warn([*effects, *chosen.internal_warnings])
        return {}
    empty = [name for name, count in counts.items() if count == 0]
    change = TopicDeletion(admin, chosen.topics).plan("delete")
    change = change._replace(precondition=partial(_require_still_empty, admin, empty))
    return carry_out(change, _prompt(chosen, effects, "Delete", "Nothing was deleted."))


def _require_still_empty(admin: Admin, names: Sequence[str]) -> None:
    """The user has agreed to delete these topics without a word about records. Raises Setup."""
    if names and prompts.was_answered():
        for name, count in usage.count_records(admin, dict.fromkeys(names, LATEST)).items():
            if count:
                raise confirmation.changed_meanwhile(f"Topic '{name}' is no longer empty")


def _prompt(chosen: ChosenTopics, effects: Sequence[str], action: str, declined: str) -> Prompt | None:
    """Internal topics need a yes, even from a script. At a terminal, an expression may match more than was meant."""
    if warnings := chosen.internal_warnings:
        question = f"{action} {'it' if len(chosen.topics) == 1 else 'them'}?"
        listing = (
            render.listed_names(chosen.names) if len(warnings) < len(chosen.topics) and prompts.can_prompt() else []
        )
        return Prompt([*listing, *effects, *warnings], question, chosen.yes, is_required=True)
    if prompts.can_prompt() if chosen.by_expression else effects and prompts.is_typed():
        lines = [*render.listed_names(chosen.names), *effects]
        return Prompt(lines, render.question(action, chosen.names), chosen.yes, is_required=True, declined=declined)
    return None


def _warn(lines: Sequence[str]) -> None:
    for line in lines:
        print_message(line)
