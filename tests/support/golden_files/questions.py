"""Requests as text: a request in several versions, `----`, the broker's response in each version.

    create_topics 2-7 {topics: [{name: t-$v, num_partitions: 2, replication_factor: 1}]}
    ----
    2: {topics: [{name: t-2}]}
    ...
    metadata 12 {topics: [{name: t-7}]} | t=topics.0.topic_id
    ----

The request is YAML, with the field names of the newest version. In it, `$v` is the version, so that each version can
act on a separate resource, and `$t` is what an earlier response held at the path `topics.0.topic_id`. Records are a
list of values, or {values: [...], codec: 1, ...} as `kcli_protocol.records.build` takes them. `timestamps` gives each
record its own timestamp, and `max_timestamp` replaces that of the header.

A response shows only fields that differ from their defaults. Ports, random IDs and times become placeholders.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import fields, is_dataclass
from functools import partial
from importlib import import_module
from itertools import groupby
from types import ModuleType, TracebackType
from typing import Any, Self
from uuid import UUID

import yaml

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.records import batch, body
from kcli_protocol.records.build import build
from tests.support.sample_data.corruption import corrupt
from tests.support.waiting import until
from tests.support.workloads.raw_client import KEYS, WAIT_S, RawClient

QUESTION = re.compile(r"(\w+) ([\d-]+) (\{.*\})(?: \| (\w+)=(\S+))?")
RANDOM = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
REQUEST_DESCRIPTION = re.compile(r"Request Request\(.*? needs \w+ permission\.?")
TIME_RANGE = re.compile(r"(?<=should be within )\[-?\d+, -?\d+\]")
LIKELY_TIMES_MS = range(1_600_000_000_000, 4_000_000_000_000)
MANY = range(500)  # enough groups, or partitions, to have state in every partition of a coordinator's topic
COORDINATORS = {  # a request, and a string that its response contains once the coordinator is available
    "find_coordinator 4 {key_type: 0, coordinator_keys: [x]}": "<port>",
    "find_coordinator 4 {key_type: 1, coordinator_keys: [x]}": "<port>",
    "find_coordinator 6 {key_type: 2, coordinator_keys: ['x:AAAAAAAAAAAAAAAAAAAAAQ:0']}": "<port>",
    "init_producer_id 5 {transactional_id: null, transaction_timeout_ms: 1000}": "<producer>",
    f"offset_fetch 8 {{groups: [{', '.join(f'{{group_id: x{number}}}' for number in MANY)}]}}": "x0",
    "describe_transactions 0 {transactional_ids: [x]}": "TRANSACTIONAL_ID_NOT_FOUND",
    "read_share_group_state_summary 0 {group_id: x, topics: [{topic_id: 00000000-0000-0000-0000-000000000001,"
    f" partitions: [{', '.join(f'{{partition: {number}}}' for number in MANY)}]}}]}}": "UNKNOWN_TOPIC_OR_PARTITION",
}


class RequestRunner:
    """Sends requests to one broker; use as a context manager."""

    def __init__(self, bootstrap: str) -> None:
        self._bootstrap, self._port = bootstrap, bootstrap.rpartition(":")[2]
        self._client = self._connected()
        self._known: dict[str, str] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._client.__exit__(kind, error, at)

    def _connected(self) -> RawClient:
        return RawClient(self._bootstrap, "asker")

    def wait_for_coordinators(self) -> None:
        for request, expected in COORDINATORS.items():
            until(partial(self._is_ready, request, expected), WAIT_S, f"{expected} as the response to {request}")

    def _is_ready(self, request: str, expected: str) -> bool:
        response = self.run(request)
        return expected in response and "COORDINATOR" not in response

    def run(self, question: str) -> str:
        """Send a request in each of its versions, and format the responses; equal adjacent responses share a line."""
        match = QUESTION.fullmatch(" ".join(question.split()))
        assert match, f"no question: {question}"
        name, versions, body, keep, path = match.groups()
        lines = []
        for version in _versions(versions):
            response = self._send(KEYS[name], version, body)
            if keep and response is not None:
                self._known[keep] = str(_at(response, path))
            lines.append((version, "closes the connection" if response is None else self._format_response(response)))
        return "\n".join(_grouped(lines))

    def _send(self, key: int, version: int, body: str) -> Any:
        """Send a request and return the response; if the broker closes the connection, reconnect and return None."""
        text = body.replace("$v", str(version))
        for name, value in self._known.items():
            text = text.replace(f"${name}", value)
        file, stem, *_ = ALL[key]
        message = _build_struct(import_module(f"kcli_protocol.messages.{file}"), f"{stem}Request", yaml.safe_load(text))
        try:
            return self._client.call(message, version)
        except ConnectionError:
            self._client.__exit__(None, None, None)
            self._client = self._connected()
            return None

    def _format_response(self, response: Any) -> str:
        text = TIME_RANGE.sub("<range>", _shown(response))
        return plain(RANDOM.sub("<id>", text).replace(self._port, "<port>"))


def plain(text: str) -> str:
    """Return an error message without the description of the request that Apache Kafka sometimes adds."""
    return REQUEST_DESCRIPTION.sub("Cluster authorization failed.", text)


def _versions(text: str) -> range:
    low, _, high = text.partition("-")
    return range(int(low), int(high or low) + 1)


def _at(value: Any, path: str) -> Any:
    for step in path.split("."):
        value = value[int(step)] if step.isdigit() else getattr(value, step)
    return value


def _grouped(responses: list[tuple[int, str]]) -> Iterator[str]:
    for text, group in groupby(responses, lambda entry: entry[1]):
        versions = [version for version, _ in group]
        span = str(versions[0]) if len(versions) == 1 else f"{versions[0]}-{versions[-1]}"
        yield f"{span}: {text}"


# -- text to messages


def _build_struct(module: ModuleType, struct: str, values: dict[str, Any]) -> Any:
    """Build a struct of `module`, which has the fields of all versions, from YAML values."""
    kinds = {name: kind for name, kind, *_ in module.SCHEMA[struct]}

    def convert(kind: str, value: Any) -> Any:
        return _build_struct(module, kind, value) if kind in module.SCHEMA else FROM_TEXT.get(kind, _same)(value)

    def whole(kind: str, value: Any) -> Any:
        if value is None or not kind.startswith("[]"):
            return None if value is None else convert(kind, value)
        return [convert(kind.removeprefix("[]"), item) for item in value]

    return getattr(module, struct)(**{name: whole(kinds[name], value) for name, value in values.items()})


def _same(value: Any) -> Any:
    return value


def _records(value: Any) -> bytes:
    fields = value if isinstance(value, dict) else {"values": value}
    values, how = fields["values"], {name: option for name, option in fields.items() if name != "values"}
    at_ms = how.pop("timestamp", 1_500_000_000_000)
    timestamps = how.pop("timestamps", [at_ms] * len(values))
    max_timestamp = how.pop("max_timestamp", max(timestamps))
    records = [batch.Record(0, time, None, str(text).encode()) for time, text in zip(timestamps, values, strict=True)]
    return corrupt(build(records, **how), max_timestamp=max_timestamp)


FROM_TEXT: dict[str, Callable[[Any], Any]] = {
    "uuid": UUID,
    "bytes": lambda text: str(text).encode("latin-1"),
    "records": _records,
    "string": str,
}


# -- messages to text


def _shown(value: Any, name: str = "") -> str:
    if is_dataclass(value) and not isinstance(value, type):
        parts = []
        default = type(value)()
        for field in fields(value):
            actual = getattr(value, field.name)
            usual = getattr(default, field.name)
            if actual != usual and (actual or usual or actual is None):
                parts.append(f"{field.name}: {_shown(actual, field.name)}")
        return f"{{{', '.join(parts)}}}"
    if value is None:
        return "null"
    if name == "records":
        data = b"".join(map(bytes, value)) if isinstance(value, list) else bytes(value)
        return _batches(data)
    if isinstance(value, list | tuple):
        return f"[{', '.join(_shown(item) for item in value)}]"
    if name.endswith("error_code"):
        return ErrorCode(value).name
    if name == "heartbeat_interval_ms":
        return "<interval>"  # shorter while an assignment may be pending
    if name == "producer_id":
        return "<producer>"
    if isinstance(value, int) and value in LIKELY_TIMES_MS:
        return "<time>"
    if isinstance(value, bytes | bytearray | memoryview):
        return repr(bytes(value))[1:]
    return str(value)


def _batches(data: bytes) -> str:
    parts = []
    for at, head in batch.headers(data):
        if at + head.size > len(data):
            parts.append("a part")
            break
        offsets = [f"{record.offset}={(record.value or b'').decode('latin-1')!r}" for record in body.of_batch(data, at)]
        parts.append(f"({', '.join(offsets)})")
    return " ".join(parts)
