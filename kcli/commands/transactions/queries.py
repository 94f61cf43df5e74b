"""The queries that the subcommands of `kcli transactions` share."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from kcli.client.admin import Admin
from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.client.model.transactions import ActiveProducer, TransactionListing
from kcli.errors import BrokerError, Failure
from kcli.groups.plan.groups import incomplete_list_errors

IDS = "transactional ids"
Failed = dict[FailedItem, BrokerError]


def list_ids(admin: Admin, longer_than_ms: int, pattern: str | None) -> tuple[Sequence[TransactionListing], Failed]:
    """Return the transactional IDs that the brokers select, and the errors that make this list incomplete."""
    missing: Failed = {}
    with explain_failure("list transactions"):
        listed = admin.list_transactions(missing, longer_than_ms=longer_than_ms, pattern=pattern)
    return listed, incomplete_list_errors(missing, IDS)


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
