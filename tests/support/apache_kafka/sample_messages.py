"""Sample messages of every API version, and their bytes as Apache Kafka's own classes encode them.

`python -m tests.support.apache_kafka.sample_messages` writes the bytes of the versions that kio does not know: the
tests of the codecs compare with kio where they can, and with these bytes otherwise.
"""

import json
import subprocess
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from uuid import UUID

from kcli.logs.internal_records.kafka_json import camel_case
from kcli_protocol import api
from kcli_protocol.ids import uuid_text
from kcli_protocol.messages.index import APIS
from kcli_protocol.schema import Field, Struct
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.sample_data.kio_schema import versions

ENCODE = ROOT / "tests" / "conformance" / "clients" / "messages" / "Encode.java"
KAFKA_BYTES = ROOT / "tests" / "unit" / "protocol" / "kafka_bytes.txt"
SAMPLES: dict[str, Any] = {"string": "é", "uuid": UUID(int=3), "bytes": b"abc", "records": b"abc", "bool": True}


def main() -> None:
    names = list(newer_than_kio())
    lines = "".join(
        f"{name} {version} {json.dumps(as_json(struct, sample_message(struct)))}\n" for name, version, struct in names
    )
    command = kafka.java(str(ENCODE))
    encoded = subprocess.run(command, input=lines, capture_output=True, text=True, check=True).stdout.split()
    pairs = zip(names, encoded, strict=True)
    KAFKA_BYTES.write_text("".join(f"{name} {version} {data}\n" for (name, version, _), data in pairs))


def newer_than_kio() -> Iterator[tuple[str, int, Struct]]:
    """Return the name, version and struct of each message version that kio lacks."""
    return message_versions(omitted=versions)


def message_versions(omitted: Callable[[str], Iterable[int]] = lambda api: ()) -> Iterator[tuple[str, int, Struct]]:
    for key, (module_name, stem, oldest, newest, _) in APIS.items():
        for version in sorted({*range(oldest, newest + 1)} - {*omitted(module_name)}):
            yield f"{stem}Request", version, api.request_struct(key, version)
            yield f"{stem}Response", version, api.response_struct(key, version)


def sample_message(struct: Struct) -> Any:
    """Return a message in which every array has two elements, and no field has its default value."""
    return struct.make(**{field.name: _sample(field) for field in struct.fields})


def _sample(field: Field) -> Any:
    value = sample_message(field.type) if isinstance(field.type, Struct) else SAMPLES.get(field.type, 1)
    return (value, value) if field.array else value


def as_json(struct: Struct, message: Any) -> dict[str, Any]:
    """Convert a message to the JSON that Kafka's generated classes can read."""
    return {camel_case(field.name): _json_value(field, getattr(message, field.name)) for field in struct.fields}


def _json_value(field: Field, value: Any) -> Any:
    if field.array:
        return [_json_value(Field(field.name, field.type), element) for element in value]
    if isinstance(field.type, Struct):
        return as_json(field.type, value)
    return uuid_text(value) if isinstance(value, UUID) else value


if __name__ == "__main__":
    main()
