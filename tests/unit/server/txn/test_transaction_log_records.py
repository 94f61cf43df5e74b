"""The records of __transaction_state, byte by byte."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kcli_protocol.codec import Malformed
from kcli_server.model.coordination import Entry
from kcli_server.txn import transaction_log_records
from kcli_server.txn.transaction_metadata import TopicPartition, TransactionMetadata, TransactionState

SMALL, LARGE = st.integers(-(1 << 15), (1 << 15) - 1), st.integers(-(1 << 63), (1 << 63) - 1)
PARTITIONS = st.frozensets(st.builds(TopicPartition, st.text(max_size=5), st.integers(0, 9)), max_size=4)
TXNS = st.builds(
    TransactionMetadata,
    LARGE,
    SMALL,
    st.integers(0, 1 << 30),
    st.sampled_from(TransactionState),
    PARTITIONS,
    LARGE,
    LARGE,
    LARGE,
    LARGE,
    SMALL,
)


def txn(state: TransactionState) -> TransactionMetadata:
    where = frozenset({TopicPartition("a", 1), TopicPartition("a", 0)})
    return TransactionMetadata(
        1000, 2, 60_000, state, frozenset() if state is TransactionState.EMPTY else where, 5, 4, 999, -1, 2
    )


def test_transaction_log_record_v1_encodes_the_tagged_fields_of_kip_890() -> None:
    """KIP-890: tagged fields."""
    key, value = transaction_log_records.transaction_record("t", txn(TransactionState.ONGOING), transaction_version=2)
    assert key.hex() == "0000000174"
    assert value is not None
    assert value.hex() == (
        "0001" "00000000000003e8" "0002" "0000ea60" "01"
        "02" "0261" "03" "00000000" "00000001" "00"
        "0000000000000005" "0000000000000004"
        "02" "0008" "00000000000003e7" "0202" "0002"
    )  # fmt: skip


def test_record_version_0_is_written_at_transaction_version_0() -> None:
    value = transaction_log_records.transaction_record("t", txn(TransactionState.ONGOING), transaction_version=0).value
    assert value is not None
    assert value.hex() == (
        "0000" "00000000000003e8" "0002" "0000ea60" "01"
        "00000001" "0001" "61" "00000002" "00000000" "00000001"
        "0000000000000005" "0000000000000004"
    )  # fmt: skip


def test_an_empty_transaction_has_a_null_partition_list() -> None:
    """Kafka also writes null rather than an empty list."""
    value = transaction_log_records.transaction_record("t", txn(TransactionState.EMPTY), transaction_version=0).value
    assert value is not None
    assert value.hex() == "000000000000000003e800020000ea6000ffffffff00000000000000050000000000000004"


@given(st.text(max_size=10), TXNS)
def test_transaction_state_records_round_trip_through_encoding_and_decoding(
    id_: str, written: TransactionMetadata
) -> None:
    expected = replace(written, partitions=frozenset()) if written.state is TransactionState.EMPTY else written
    assert transaction_log_records.read_transaction_record(
        transaction_log_records.transaction_record(id_, written, transaction_version=1)
    ) == (id_, expected)


def test_transaction_state_tombstone_decodes_to_its_transactional_id_and_none() -> None:
    assert transaction_log_records.read_transaction_record(
        transaction_log_records.transaction_record("t", None, transaction_version=2)
    ) == ("t", None)


def test_unknown_record_types_are_skipped() -> None:
    assert transaction_log_records.read_transaction_record(Entry(b"\0\x07t", b"\0\0")) is None


def test_transaction_record_with_an_unknown_status_is_malformed() -> None:
    key, value = transaction_log_records.transaction_record("t", txn(TransactionState.EMPTY), transaction_version=0)
    assert value is not None
    broken = value[:16] + b"\x09" + value[17:]
    with pytest.raises(Malformed):
        transaction_log_records.read_transaction_record(Entry(key, broken))
