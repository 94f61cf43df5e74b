"""kcli topics --create, --alter and --delete: what they cost, their prompts, and the changes themselves."""

import sys
from collections.abc import Mapping, Sequence
from functools import partial
from typing import NamedTuple

from kcli.changes.effects import render as render_effects
from kcli.changes.effects import usage
from kcli.changes.effects.deletion import DeletionPreview, preview_deletion
from kcli.changes.execution import NoPrompt, execute_change
from kcli.changes.resources import Errors
from kcli.client.admin import Admin
from kcli.client.model import CreatedTopic, NewTopic, Topic
from kcli.command_line import prompts
from kcli.command_line.confirmation import Prompt
from kcli.command_line.kafka_scripts import is_script_call
from kcli.errors import BrokerError
from kcli.printing import print_message
from kcli.topics.changes import TopicCreation, TopicDeletion, TopicGrowth
from kcli.topics.plan import internal_topics
from kcli.topics.render import topics as render


class ChosenTopics(NamedTuple):
    """The topics to change, whether a regular expression matched them, and the --dry-run and --yes options."""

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


def create(admin: Admin, topic: NewTopic) -> CreatedTopic | BrokerError:
    creation = TopicCreation(admin, [topic])
    return execute_change(creation.plan("create"), NoPrompt.NO_LOSS)[topic.name] or creation.created[topic.name]


def grow(
    admin: Admin, chosen: ChosenTopics, partitions: int, assignments: Mapping[str, Sequence[Sequence[int]]] | None
) -> Errors[str]:
    growing = [topic for topic in chosen.topics if len(topic.partitions) < partitions]
    effects = [] if is_script_call() else render_effects.moved_keys(usage.effects_on_keys(admin, growing))
    if chosen.dry_run:
        _warn([*effects, *chosen.internal_warnings])
        counts = dict.fromkeys(chosen.names, partitions)
        return admin.create_partitions(counts, assignments, validate_only=True) if counts else {}
    prompt = _prompt(chosen, effects, "Add partitions to", "Nothing was changed.")
    if isinstance(prompt, NoPrompt) or chosen.yes:
        _warn(effects)
    return execute_change(TopicGrowth(admin, chosen.topics, assignments).plan("alter", partitions), prompt)


def delete(admin: Admin, chosen: ChosenTopics) -> Errors[str]:
    is_shown = sys.stderr.isatty() if chosen.dry_run else _is_attended(chosen) and not chosen.yes
    preview = preview_deletion(admin, chosen.names) if is_shown else DeletionPreview()
    if chosen.dry_run:
        _warn([*preview.lines, *chosen.internal_warnings])
        return {}
    change = TopicDeletion(admin, chosen.topics).plan("delete")
    change = change._replace(precondition=partial(preview.require_still_empty, admin))
    return execute_change(change, _prompt(chosen, preview.lines, "Delete", "Nothing was deleted."))


def _is_attended(chosen: ChosenTopics) -> bool:
    """Return whether a user can be prompted to confirm the topic change.

    A script on a terminal is prompted only if it selects topics by regular expression or changes internal topics.
    """
    return prompts.can_prompt() if chosen.by_expression or chosen.internal_warnings else prompts.is_typed()


def _prompt(chosen: ChosenTopics, effects: Sequence[str], action: str, declined: str) -> Prompt | NoPrompt:
    """Return the prompt for a topic change, or the reason why it needs none.

    Changing internal topics needs confirmation even in a script. On a terminal, selecting topics by regular expression
    does too, because it may match more topics than intended.
    """
    if warnings := chosen.internal_warnings:
        question = f"{action} {'it' if len(chosen.topics) == 1 else 'them'}?"
        listing = (
            render.listed_names(chosen.names) if len(warnings) < len(chosen.topics) and prompts.can_prompt() else []
        )
        return Prompt([*listing, *effects, *warnings], question, chosen.yes, is_required=True)
    if not _is_attended(chosen):
        return NoPrompt.UNATTENDED
    if not (effects or chosen.by_expression):
        return NoPrompt.NO_LOSS
    lines = [*render.listed_names(chosen.names), *effects]
    return Prompt(lines, render.question(action, chosen.names), chosen.yes, is_required=True, declined=declined)


def _warn(lines: Sequence[str]) -> None:
    for line in lines:
        print_message(line)
