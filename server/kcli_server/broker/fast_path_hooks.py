"""Hooks through which the fast paths in `kcli_server.fast_paths` replace a broker's normal code.

The defaults do nothing, so the normal code does the work. A fast path either produces the same result, or leaves the
work to the normal code.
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
        """Return a fast-path handler for the responses to a follower's repeated, identical Fetch request.

        Return None to let the replica fetcher handle them normally.

        partitions   the partitions that are in sync and not throttled
        catching_up  partitions that are not in sync; while there are any, the fetcher makes the requests itself
        on_response  called for each response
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
    """The optimized functions that enabled fast paths install in place of the broker's normal code."""

    handle_responses: HandleFetchResponses = _leave_to_fetcher
