"""Finding hanging transactions."""

import pytest

from kcli.client.model import Partition, Topic, TopicPartition
from kcli.client.model.transactions import ActiveProducer, HangingTransaction, Transaction, TransactionListing
from kcli.errors import Failure
from kcli.topics.plan import transactions

MINUTE = 60_000
ONE, TWO = TopicPartition("t", 0), TopicPartition("t", 1)


def producer(number: int, last_ms: int = 0, start: int | None = 5) -> ActiveProducer:
    return ActiveProducer(number, 0, 0, 3, last_ms, start)


def test_only_transactions_that_exceed_the_timeout_are_checked() -> None:
    now = 20 * MINUTE
    known = {TWO: [producer(1)], ONE: [producer(2, 5 * MINUTE), producer(3, 5 * MINUTE - 1), producer(4, start=None)]}
    assert transactions.long_open_transactions(known, now, 15) == (
        (ONE, producer(3, 5 * MINUTE - 1)),
        (TWO, producer(1)),
    )


def test_a_transaction_hangs_if_no_coordinator_will_end_it() -> None:
    """Coordinators know producer 1 with this partition, and producer 2 with another partition.

    Producer 3's transaction has ended meanwhile, and producer 4 is unknown.
    """
    candidates = [(ONE, producer(number)) for number in (1, 2, 3, 4)]
    listed = [TransactionListing(f"t{number}", 1, number, "Ongoing") for number in (1, 2, 3)]
    described = {
        f"t{number}": Transaction(f"t{number}", 1, number, 0, "Ongoing", 1, 0, (partition,))
        for number, partition in ((1, ONE), (2, TWO))
    }
    hanging = transactions.hanging_transactions(candidates, listed, described, 3 * MINUTE + 1)
    assert hanging == tuple(HangingTransaction(*ONE, producer(number), 3) for number in (2, 3, 4))


def test_a_transaction_can_be_identified_by_its_start_offset() -> None:
    assert transactions.find_open_transaction([producer(1, start=4), producer(2)], ONE, 5) == producer(2)
    with pytest.raises(Failure, match="starting at offset 6 on partition t-0"):
        transactions.find_open_transaction([producer(1)], ONE, 6)


def test_hanging_transaction_search_by_broker_selects_partitions_with_a_replica_on_it() -> None:
    partitions = (Partition(0, 1, (1, 2), (1,)), Partition(1, 2, (2, 3), (2,)))
    assert transactions.partitions_on([Topic("t", "", partitions)], 1) == (ONE,)
    assert transactions.partitions_on([Topic("t", "", partitions)], None) == (ONE, TWO)
