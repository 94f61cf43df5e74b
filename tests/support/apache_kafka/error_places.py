"""Which fields of a response carry its error codes, and sample requests of every client API and version.

`python -m tests.support.apache_kafka.error_places` records where Apache Kafka's getErrorResponse puts the errors of
these requests.
"""

import subprocess
from collections import Counter
from collections.abc import Iterator
from typing import Any
from uuid import UUID

from kcli_protocol import api
from kcli_protocol.ids import TopicId
from kcli_protocol.schema import Field, Struct
from kcli_server.interception.selector import CLIENT_APIS
from tests.support import ROOT
from tests.support.apache_kafka import kafka

PROGRAM = ROOT / "tests" / "conformance" / "clients" / "messages" / "ErrorResponses.java"
KAFKA_PLACES = ROOT / "tests" / "unit" / "server" / "interception" / "kafka_error_places.txt"
NAMES = "a", "b"
TOPIC_NAMES = {TopicId(UUID(int=100 + number)): name for number, name in enumerate(NAMES)}
# Fields for which Kafka accepts only some numbers, or whose number says that a name is that of a topic or a group.
NUMBERS = {"acks": 1, "key_type": 0, "resource_type": 2, "resource_type_filter": 2}
NUMBERS |= dict.fromkeys(("resource_pattern_type", "pattern_type_filter", "operation", "permission_type"), 3)
ONLY_IN_KCLI = "ReadTelemetry"


def main() -> None:
    cases = [(name, key, version) for name, key in CLIENT_APIS.items() for version in versions(key)]
    cases = [case for case in cases if case[0] != ONLY_IN_KCLI]
    lines = "".join(
        f"{key} {version} {api.encode_request(key, version, two_element_request(key, version)).hex()}\n"
        for _, key, version in cases
    )
    output = subprocess.run(kafka.java(str(PROGRAM)), input=lines, capture_output=True, text=True, check=True).stdout
    with KAFKA_PLACES.open("w") as file:
        for (name, key, version), encoded in zip(cases, output.split(), strict=True):
            response = api.decode_response(key, version, bytes.fromhex(encoded))
            file.write(f"{name} {version}: {error_places(key, version, response)}\n")


def kafka_places() -> dict[tuple[str, int], str]:
    """Return the recorded `error_places` of Apache Kafka's responses, by API and version."""
    lines = (line.replace(":", "").split(" ", 2) for line in KAFKA_PLACES.read_text().splitlines())
    return {(name, int(version)): places for name, version, places in lines}


def versions(key: int) -> range:
    oldest, newest = api.served_versions(key)
    return range(oldest, newest + 1)


def two_element_request(key: int, version: int) -> Any:
    """Return a request in which each array has two elements: one with name "a" and number 0, one with "b" and 1."""
    return _element(api.request_struct(key, version), 0)


def _element(struct: Struct, number: int) -> Any:
    values = {
        field.name: [_value(field, 0), _value(field, 1)] if field.array else _value(field, number)
        for field in struct.fields
    }
    return struct.make(**values)


def _value(field: Field, number: int) -> Any:
    if isinstance(field.type, Struct):
        return _element(field.type, number)
    values = {"string": NAMES[number], "uuid": [*TOPIC_NAMES][number], "bytes": b"", "records": b"", "bool": False}
    return values.get(field.type, NUMBERS.get(field.name, number))


def error_places(key: int, version: int, response: Any) -> str:
    """Return the fields that have an error, with counts, like "error_code x1, topics.error_code x2"."""
    counts = Counter(_places(api.response_struct(key, version), response, ""))
    return ", ".join(f"{place} x{count}" for place, count in sorted(counts.items())) or "nowhere"


def _places(struct: Struct, message: Any, path: str) -> Iterator[str]:
    for field in struct.fields:
        value = getattr(message, field.name)
        if field.name.endswith("error_code") and value:
            yield path + field.name
        elif field.array and isinstance(field.type, Struct):
            for element in value or ():
                yield from _places(field.type, element, f"{path}{field.name}.")


if __name__ == "__main__":
    main()
