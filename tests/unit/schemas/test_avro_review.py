"""Avro schema changes that are compatible, but change the values that readers see."""

import json

import pytest

from kcli_schemas.avro_review import AvroTypes, changed_meanings

MILLIS, MICROS = ({"type": "long", "logicalType": f"timestamp-{unit}"} for unit in ("millis", "micros"))


def decimal(precision, scale):
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": scale}


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": value} for key, value in fields.items()]}


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        (decimal(9, 2), decimal(9, 4), "a changes from a decimal with the scale 2 to a decimal with the scale 4"),
        (decimal(9, 2), decimal(12, 2), None),
        ("long", MILLIS, None),
        (MILLIS, ["null", MICROS], "a changes from timestamp-millis to timestamp-micros"),
        ({"type": "int", "logicalType": "date"}, MILLIS, "a changes from date to timestamp-millis"),
        (
            {"type": "array", "items": record("B", next=["null", "B"], at=MILLIS)},
            {"type": "array", "items": record("B", next=["null", "B"], at=MICROS)},
            "a.at changes from timestamp-millis to timestamp-micros",
        ),
    ],
)
def test_changed_logical_type_causes_a_warning(old, new, expected):
    warnings = changed_meanings(*(AvroTypes(json.dumps(record("R", a=schema))) for schema in (old, new)))
    assert [warning.partition(". ")[0] for warning in warnings] == ([f"The field {expected}"] if expected else [])
