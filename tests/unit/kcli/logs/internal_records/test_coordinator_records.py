"""Coordinator records are printed as by Apache Kafka 4.3.1, field by field, in every version."""

import json
from pathlib import Path

import pytest

from kcli.errors import Failure
from kcli.logs.internal_records import coordinator_records
from kcli.logs.internal_records.coordinator_records import CoordinatorRecord

SCHEMAS = {"group": "GROUPS", "transaction": "TRANSACTIONS", "share": "SHARE_STATE"}
# Key and value as Kafka's own classes wrote them, and the JSON that Kafka's converters printed for both.
RECORDS = Path(__file__).with_name("kafka") / "coordinator_records.txt"


def load_cases() -> list[tuple[str, list[str]]]:
    cases, schema = [], ""
    for line in RECORDS.read_text().splitlines():
        if line.startswith("#"):
            schema = SCHEMAS[line.split()[1]]
        else:
            cases.append((schema, line.split()))
    return cases


@pytest.mark.parametrize(
    ("schema", "case"), load_cases(), ids=lambda param: param[0] if isinstance(param, list) else ""
)
def test_a_record_is_printed_as_kafka_prints_it(schema: str, case: list[str]) -> None:
    key, value, key_json, value_json = case
    record = coordinator_records.read_coordinator_record(schema, bytes.fromhex(key), bytes.fromhex(value))
    assert record is not None
    assert (record.number, record.version) == (int(key[:4], 16), int(value[:4], 16))
    for decoded, json_text in ((record.key, key_json), (record.value, value_json)):
        assert json.dumps(decoded, separators=(",", ":"), ensure_ascii=False) == json_text


def test_an_unknown_or_corrupt_record_is_not_decoded() -> None:
    key = b"\0\2\0\1g"
    assert coordinator_records.read_coordinator_record("GROUPS", b"\0\x63", None) is None
    assert coordinator_records.read_coordinator_record("GROUPS", key, None) == CoordinatorRecord(
        2, {"group": "g"}, -1, None
    )
    for broken in ((b"\0", None), (key, b""), (key, b"\0\x63"), (key[:-1], None), (key, b"\0\3\0")):
        with pytest.raises(Failure):
            coordinator_records.read_coordinator_record("GROUPS", *broken)


def test_transaction_record_without_partitions_decodes_them_as_none() -> None:
    value = bytes.fromhex("0000" + "00" * 15 + "ffffffff" + "00" * 16)
    record = coordinator_records.read_coordinator_record("TRANSACTIONS", b"\0\0\0\1t", value)
    assert record is not None
    assert record.value is not None
    assert record.value["transactionPartitions"] is None


@pytest.mark.parametrize(("number", "name"), [(1, "Ongoing"), (5, "CompleteAbort"), (9, "9"), (-1, "-1")])
def test_the_status_of_a_transaction_is_printed_by_its_name(number: int, name: str) -> None:
    record = CoordinatorRecord(0, {"transactionalId": "t"}, 1, {"producerId": 7, "transactionStatus": number})
    assert record.with_status_name().value == {"producerId": 7, "transactionStatus": name}
