"""Create the topic of a measurement if it does not exist."""

from collections.abc import Callable

from kcli.client.connection import Connection
from kcli.client.model import NewTopic
from kcli.command_line import options, suggestions
from kcli.errors import BrokerError
from kcli.perf.producer_run import OWN_TOPIC
from kcli.printing import print_message
from kcli_protocol.errors import ErrorCode


def create_default_topic(connection: Connection) -> None:
    """Create the topic that a benchmark uses without --topic, and print how to delete it. Raises Failure."""
    deletion = suggestions.suggest_command("topics", "--delete", "--topic", OWN_TOPIC)
    message = f"Creating topic {OWN_TOPIC}. Delete it with: {deletion}"
    create_if_missing(connection, NewTopic(OWN_TOPIC), lambda: print_message(message))


def create_if_missing(connection: Connection, topic: NewTopic, before_creation: Callable[[], None]) -> None:
    """Create a topic unless it exists. Raises Failure."""
    with options.open_admin(connection) as admin:
        if any(existing.name == topic.name for existing in admin.list_topics()):
            return
        before_creation()
        (result,) = admin.create_topics([topic])
        if isinstance(result, BrokerError) and result.code != ErrorCode.TOPIC_ALREADY_EXISTS:
            raise result
