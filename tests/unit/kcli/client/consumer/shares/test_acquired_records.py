"""The acknowledgements of a member for the records that it has acquired."""

from kcli.client.consumer.shares.acquired_records import ACCEPT, GAP, REJECT, RENEW, Acknowledgement, AcquiredRecords


def test_acknowledgements_are_sent_once_in_as_few_batches_as_possible() -> None:
    holding = AcquiredRecords()
    holding.acquire(10, 19)
    for offset in (10, 11, 12):
        holding.acknowledge(offset, offset, ACCEPT)
    holding.acknowledge(13, 13, GAP)
    holding.acknowledge(14, 15, REJECT)
    assert holding.take_acknowledgements() == (
        Acknowledgement(10, 12, ACCEPT),
        Acknowledgement(13, 13, GAP),
        Acknowledgement(14, 15, REJECT),
    )
    assert holding.take_acknowledgements() == ()
    assert holding.renewal() == (Acknowledgement(16, 19, RENEW),)


def test_renewed_records_stay_acquired() -> None:
    holding = AcquiredRecords()
    holding.acquire(0, 4)
    holding.acknowledge(2, 2, RENEW)
    assert (holding.has_renewals, holding.take_acknowledgements()) == (True, (Acknowledgement(2, 2, RENEW),))
    holding.acknowledge(0, 4, ACCEPT)
    assert {offset for ack in holding.take_acknowledgements() for offset in range(ack.first, ack.last + 1)} == {
        *range(5)
    }


def test_only_acquired_records_can_be_acknowledged() -> None:
    """The other records may have been acknowledged before, or belong to another member now."""
    holding = AcquiredRecords()
    holding.acquire(0, 4)
    holding.acquire(8, 9)
    holding.acknowledge(3, 8, ACCEPT)
    holding.acknowledge(3, 8, REJECT)
    assert holding.take_acknowledgements() == (Acknowledgement(3, 4, ACCEPT), Acknowledgement(8, 8, ACCEPT))
    assert bool(holding)
    holding.acknowledge(0, 100, ACCEPT)
    assert not holding
