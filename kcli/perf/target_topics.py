"""The topics of a benchmark: the default topic, and the prompt before test records go into a topic that is in use."""

from collections.abc import Callable, Sequence

from kcli.client.connection import Connection
from kcli.client.model import NewTopic
from kcli.command_line import options, prompts, suggestions
from kcli.errors import BrokerError, UsageError, few_of
from kcli.printing import print_message
from kcli.reassignments.topic_creation import create_topics, find_rules
from kcli_protocol.errors import ErrorCode

DEFAULT_TOPIC = "perf-test"


def topic_names(typed: str | None) -> list[str]:
    """Return the comma-separated names of --topic, or the default topic. Raises UsageError."""
    names = [DEFAULT_TOPIC] if typed is None else [name for part in typed.split(",") if (name := part.strip())]
    if not names:
        raise UsageError("--topic must not be empty.")
    return names


def confirm_test_records(connection: Connection, topics: Sequence[str], *, yes: bool) -> None:
    """Prompt a person before producing to topics that groups consume. Raises Failure."""
    if yes or {*topics} == {DEFAULT_TOPIC} or not prompts.can_ask():
        return
    # These import the admin client, which other runs do not need.
    from kcli.changes.effects.usage import consumer_lines
    from kcli.command_line import confirmation

    with options.open_admin(connection) as admin:
        consumers = consumer_lines(admin, topics)
    if consumers:
        warning = f"The test records will stay in {few_of(topics)}, and applications may fail on them."
        confirmation.confirm(confirmation.Prompt([warning, *consumers], "Produce them anyway?", yes))


def create_default_topic(connection: Connection) -> None:
    """Create the topic that a benchmark uses without --topic, and print how to delete it. Raises Failure."""
    deletion = suggestions.suggest_command("topics", "--delete", "--topic", DEFAULT_TOPIC)
    message = f"Creating topic {DEFAULT_TOPIC}. Delete it with: {deletion}"
    create_if_missing(connection, NewTopic(DEFAULT_TOPIC), lambda: print_message(message))


def create_if_missing(connection: Connection, topic: NewTopic, before_creation: Callable[[], None]) -> None:
    """Create a topic unless it exists. Raises Failure."""
    with options.open_admin(connection) as admin:
        if any(existing.name == topic.name for existing in admin.list_topics()):
            return
        before_creation()
        (result,) = create_topics(admin, [topic], find_rules(admin, [topic.name]), on_unmet_rule=print_message)
        if isinstance(result, BrokerError) and result.code != ErrorCode.TOPIC_ALREADY_EXISTS:
            raise result
