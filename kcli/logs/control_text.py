"""The text of a control record, as Kafka's tool prints it."""

from kcli.logs import jackson
from kcli.logs.checked_records import DumpedRecord
from kcli.logs.internal_records import control_records

ABORT, COMMIT, LEADER_CHANGE = range(3)
SEPARATORS = {LEADER_CHANGE: ": "}


def control_text(record: DumpedRecord) -> str:
    """A control record as Kafka's tool prints it. Raises Failure if it cannot be read."""
    type_number, name, data = control_records.read_control_record(record.key, record.value)
    if data is None:
        return f" controlType: {name}({type_number})"
    if type_number in (ABORT, COMMIT):
        return f" endTxnMarker: {name} coordinatorEpoch: {data['coordinatorEpoch']}"
    return f" {name}{SEPARATORS.get(type_number, ' ')}{jackson.dumps(data)}"
