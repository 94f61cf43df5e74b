"""What `kcli topics alter` and `delete` share: choosing the topics, the prompt, and the report."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.changes.execution import NoPrompt
from kcli.client.admin import Admin
from kcli.client.model import Topic, TopicListing
from kcli.command_line import confirmation, prompts
from kcli.command_line.confirmation import Prompt
from kcli.commands.topics.request import AlterRequest, DeleteRequest
from kcli.errors import BrokerError, Failure
from kcli.presentation import Presentation
from kcli.printing import print_message
from kcli.report import Report
from kcli.text.java import set_order
from kcli.topics import lookup
from kcli.topics.plan import internal_topics
from kcli.topics.plan import selection as plan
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


def choose_topics(admin: Admin, request: AlterRequest | DeleteRequest) -> ChosenTopics:
    """Return the topics to change, and warn about matching topics that are skipped.

    Without --if-exists, raises Failure if any typed word selects no topic.
    """
    choices = {word: plan.TopicChoice((name,)) for word in request.topic if (name := plan.single_name(word))}
    topic_id = None if request.topic_id is None else plan.parse_topic_id(request.topic_id)

    def choose(word: str, listed: Sequence[TopicListing]) -> Sequence[str]:
        choices[word] = plan.choose_topics(word, listed)
        return choices[word].names

    try:
        topics = lookup.select_topics(
            admin,
            request.topic,
            choose=choose,
            if_exists=request.if_exists,
            is_eligible=lambda topic: topic_id in (None, topic.id),
        )
    except lookup.MissingTopic as missing:
        if choices[missing.word].internal:
            advice = "Specify the topic by its exact name."
            raise Failure(f"'{missing.word}' matches only internal topics", advice) from None
        if topic_id and admin.describe_topics(choices[missing.word].names):
            advice = f"The topic of this name does not have the id {topic_id}. It may have been recreated."
            raise lookup.MissingTopic(missing.word, advice) from None
        raise
    finally:
        _warn_of_skipped(choices)
    by_expression = any(choice.matched for choice in choices.values())
    return ChosenTopics(topics, by_expression, dry_run=request.dry_run, yes=request.yes)


def _warn_of_skipped(choices: Mapping[str, plan.TopicChoice]) -> None:
    chosen = {name for choice in choices.values() for name in choice.names}
    for word, choice in choices.items():
        if internal := [name for name in choice.internal if name not in chosen]:
            print_message(render.internal_topics_note(internal))
        if spared := [name for name in choice.spared if name not in chosen]:
            print_message(render.spared_note(word, spared))


def prompt_for(chosen: ChosenTopics, effects: Sequence[str], action: str, declined: str) -> Prompt | NoPrompt:
    """Return the prompt for a topic change, or the reason why it needs none. Internal topics always need one."""
    if warnings := chosen.internal_warnings:
        question = f"{action} {'it' if len(chosen.topics) == 1 else 'them'}?"
        is_listed = len(warnings) < len(chosen.topics) and prompts.can_ask()
        listing = render.listed_names(chosen.names) if is_listed else []
        return confirmation.required([*listing, *effects, *warnings], question, chosen.yes)
    if not prompts.can_ask():
        return NoPrompt.UNATTENDED
    if not (effects or chosen.by_expression):
        return NoPrompt.NO_LOSS
    lines = [*render.listed_names(chosen.names), *effects]
    question = render.question(action, chosen.names)
    return Prompt(lines, question, chosen.yes, is_warning=True, declined=declined)


def warn(lines: Sequence[str]) -> None:
    for line in lines:
        print_message(line)


def first_rejection(errors: Mapping[str, BrokerError | None]) -> BrokerError | None:
    """Return the error to report after the results of the other topics. Raises it if there are no others."""
    rejections = {name: error for name in set_order(errors) if (error := errors[name])}
    if not rejections:
        return None
    first, *others = rejections
    if len(rejections) < len(errors):
        rejections[first].advice = f"It failed only for {render.few_names([*rejections])}."
        return rejections[first]
    if others:
        rejections[first].advice = f"These topics also failed: {render.few_names(others)}."
    raise rejections[first]


def report(text: str, data: object, error: BrokerError | None, presentation: Presentation, *, dry_run: bool) -> Report:
    """Kafka's tool prints no result. After a partial failure, kcli still says what has changed."""
    if dry_run or presentation.is_terminal_view:
        return Report(text, data, error=error)
    is_noted = error and presentation.is_text and not presentation.is_script
    return Report("", data, error=error, advice=text.rstrip() if is_noted else None)
