"""The queries that the subcommands of `kcli transactions` share."""

from collections.abc import Iterator
from contextlib import contextmanager

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.transactions import ActiveProducer
from kcli.errors import BrokerError, Failure

IDS = "transactional ids"
Failed = dict[FailedItem, BrokerError]


def producers_of(admin: Admin, partition: TopicPartition, broker: int | None) -> tuple[ActiveProducer, ...]:
    replica = "leader" if broker is None else f"broker {broker}"
    with explain_failure(f"describe producers for partition {partition} on {replica}"):
        result = admin.describe_producers([partition], broker)[partition]
        if isinstance(result, BrokerError):
            raise result
    return result


@contextmanager
def explain_failure(action: str) -> Iterator[None]:
    """Prefix the message of any Failure in the block with "Failed to `action`"."""
    try:
        yield
    except Failure as failure:
        failure.message = f"Failed to {action}: {failure.message}"
        raise
