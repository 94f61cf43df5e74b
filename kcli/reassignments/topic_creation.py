"""Creates the topics of every command, on the brokers that the placement rules of the context allow."""

from collections.abc import Callable, Collection, Sequence
from typing import TYPE_CHECKING

from kcli.client.admin import Admin
from kcli.client.connection import Connection, contexts
from kcli.client.model import CreatedTopic, NewTopic
from kcli.errors import BrokerError

if TYPE_CHECKING:
    from kcli.reassignments.topic_placement import TopicPlacement

Results = Sequence[CreatedTopic | BrokerError]


def find_rules(admin: Admin, names: Collection[str], connection: Connection | None = None) -> TopicPlacement | None:
    """Return the placement rules for these topics; None if no rule matches. Raises Failure.

    connection  that of `admin`, if it is not the connection of the running command
    """
    if not contexts.contexts_with(contexts.PLACEMENT_RULES):
        return None
    from kcli.reassignments.topic_placement import placement_of  # slow to import, and rarely needed

    return placement_of(admin, names, connection)


def create_topics(
    admin: Admin,
    topics: Sequence[NewTopic],
    rules: TopicPlacement | None,
    *,
    send: Callable[[Sequence[NewTopic]], Results] | None = None,
    on_unmet_rule: Callable[[str], None] | None = None,
) -> Results:
    """Place the topics by their `rules`, create them, and return the result of each. Raises UnmetRule, Failure.

    send           sends the placed topics instead of `admin`, to validate or to journal them
    on_unmet_rule  gets a warning for each topic whose rule cannot be met, which the brokers then place
    """
    planned = rules.place_topics(topics, on_unmet_rule) if rules else topics
    accepted = [topic for topic in planned if isinstance(topic, NewTopic)]
    responses = iter((send or admin.create_topics)(accepted) if accepted else ())
    return [topic if isinstance(topic, BrokerError) else next(responses) for topic in planned]
