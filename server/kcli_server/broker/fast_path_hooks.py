"""Hooks by which fast paths replace normal work of a broker; `kcli_server.fast_paths` has some.

The defaults do nothing, so that the normal code does the work. A fast path has the same result, or leaves it to that
code.
"""

from collections.abc import Callable, Collection, Mapping
from typing import Protocol

from kcli_protocol.ids import BrokerEpoch, TopicIdPartition
from kcli_protocol.messages.fetch import FetchRequest
from kcli_protocol.values import value_class
from kcli_server.broker.partitions.partition import Partition
from kcli_server.net.node_client import RepeatedRequest
from kcli_server.replication.fetch_session_handler import FetchSessionHandler


class HandleFetchResponses(Protocol):
    def __call__(
        self,
        request: FetchRequest,
        partitions: Mapping[TopicIdPartition, Partition],
        session: FetchSessionHandler,
        broker_epoch: Callable[[], BrokerEpoch],
        catching_up: Collection[TopicIdPartition],
        on_response: Callable[[], None],
    ) -> RepeatedRequest | None:
        """The object that handles the leader's answers to `request` and its repetitions; None if the fetcher does.

        partitions   those that are in sync and not throttled
        catching_up  partitions that are not in sync; while there are any, the fetcher makes the requests itself
        on_response  called for each answer
        """
        ...


def _leave_to_fetcher(
    request: FetchRequest,
    partitions: Mapping[TopicIdPartition, Partition],
    session: FetchSessionHandler,
    broker_epoch: Callable[[], BrokerEpoch],
    catching_up: Collection[TopicIdPartition],
    on_response: Callable[[], None],
) -> RepeatedRequest | None:
    return None


@value_class
class FastPathHooks:
    """The functions of the fast paths that are switched on."""

    handle_responses: HandleFetchResponses = _leave_to_fetcher
