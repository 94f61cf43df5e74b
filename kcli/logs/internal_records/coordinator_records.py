"""The records of coordinators in the JSON that Kafka's tools print.

They are in __consumer_offsets, __transaction_state and __share_group_state.

    record = read_coordinator_record("GROUPS", key, value)
    record.number, record.key, record.version, record.value      # 1, {"group": "g", ...}, 4, {"offset": 5, ...}

Source: the CoordinatorRecordJsonConverters of Apache Kafka 4.4.0.
"""

from struct import Struct as Layout
from typing import Any, NamedTuple, Self

from kcli.errors import Failure
from kcli.logs.internal_records import tolerant_reader
from kcli_protocol.coordinator_schemas import schemas

_NUMBER = Layout(">h")
STATUS = "transactionStatus"
STATUS_NAMES = (
    "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence",
)  # fmt: skip


class CoordinatorRecord(NamedTuple):
    """A decoded record, whose type is `number`. A tombstone has no value, and the version -1."""

    number: int
    key: dict[str, Any]
    version: int
    value: dict[str, Any] | None

    def with_status_name(self) -> Self:
        """The record as Kafka's tools print it: the status of a transaction has a name instead of its number."""
        if self.value is None or STATUS not in self.value:
            return self
        number = self.value[STATUS]
        name = STATUS_NAMES[number] if 0 <= number < len(STATUS_NAMES) else str(number)
        return self._replace(value=self.value | {STATUS: name})


def read_coordinator_record(log: str, key: bytes, value: bytes | None) -> CoordinatorRecord | None:
    """Decode a coordinator record of the internal topic `log`: GROUPS, TRANSACTIONS or SHARE_STATE.

    Returns None if Kafka 4.4.0 does not know its type. Raises Failure if it is invalid.
    """
    number = _number(key, "key")
    schema = schemas(log).get(number)
    if schema is None:
        return None
    decoded_key = _decode(schema.name, schema.key, "key", number, key)
    if value is None:
        return CoordinatorRecord(number, decoded_key, -1, None)
    version = _number(value, "value")
    if version not in schema.values:
        raise Failure(f"Found an unknown record version {version} for {number} type")
    return CoordinatorRecord(
        number, decoded_key, version, _decode(schema.name, schema.values[version], "value", version, value)
    )


def _decode(name: str, fields: str, part: str, version: int, data: bytes) -> dict[str, Any]:
    """Decode a record's key or value to JSON. Raises Failure with Kafka's message."""
    try:
        return tolerant_reader.read_struct(name, fields, data, _NUMBER.size)[0]
    except Failure as error:
        message = f"Could not read record with version {version} from {part}'s buffer due to: {error.message}."
        raise Failure(message) from error


def _number(data: bytes, part: str) -> int:
    if len(data) < _NUMBER.size:
        raise Failure(f"Could not read version from {part}'s buffer.")
    number: int = _NUMBER.unpack_from(data)[0]
    return number
