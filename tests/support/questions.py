"""Requests as text: a request in several versions, `----`, the broker's response in each version.

    create_topics 2-7 {topics: [{name: t-$v, num_partitions: 2, replication_factor: 1}]}
    ----
    2: {topics: [{name: t-2}]}
    ...
    metadata 12 {topics: [{name: t-7}]} | t=topics.0.topic_id
    ----

The request is YAML in the newest version's names. In it, `$v` is the version, so that each can act on something of its
own, and `$t` what an earlier answer held at the path `topics.0.topic_id`. Records are a list of values, or
{values: [...], codec: 1, ...} as `kcli_protocol.records.build` takes them. `timestamps` gives each record its own
timestamp, and `max_timestamp` replaces that of the header.

Told is what differs from a field's default; what no two runs have in common (ports, random ids, times) has a word.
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
from tests.support.asking import KEYS, WAIT_S, Asking
from tests.support.damage import damaged
from tests.support.waiting import until

QUESTION = re.compile(r"(\w+) ([\d-]+) (\{.*\})(?: \| (\w+)=(\S+))?")
RANDOM = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
INNARDS = re.compile(r"Request Request\(.*? needs \w+ permission\.?")
TIME_RANGE = re.compile(r"(?<=should be within )\[-?\d+, -?\d+\]")
LIKELY_TIMES_MS = range(1_600_000_000_000, 4_000_000_000_000)
MANY = range(500)  # so many groups, or partitions, have their states in every partition of a coordinator's topic
COORDINATORS = {  # a question, and what it is answered once somebody coordinates
    "find_coordinator 4 {key_type: 0, coordinator_keys: [x]}": "<port>",
    "find_coordinator 4 {key_type: 1, coordinator_keys: [x]}": "<port>",
    "find_coordinator 6 {key_type: 2, coordinator_keys: ['x:AAAAAAAAAAAAAAAAAAAAAQ:0']}": "<port>",
    "init_producer_id 5 {transactional_id: null, transaction_timeout_ms: 1000}": "<producer>",
    f"offset_fetch 8 {{groups: [{', '.join(f'{{group_id: x{number}}}' for number in MANY)}]}}": "x0",
    "describe_transactions 0 {transactional_ids: [x]}": "TRANSACTIONAL_ID_NOT_FOUND",
    "read_share_group_state_summary 0 {group_id: x, topics: [{topic_id: 00000000-0000-0000-0000-000000000001,"
    f" partitions: [{', '.join(f'{{partition: {number}}}' for number in MANY)}]}}]}}": "UNKNOWN_TOPIC_OR_PARTITION",
}


class Asker:
    """Sends requests to one broker; use as a context manager."""

    def __init__(self, bootstrap: str) -> None:
        self._bootstrap, self._port = bootstrap, bootstrap.rpartition(":")[2]
        self._client = self._connected()
        self._known: dict[str, str] = {}

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, at: TracebackType | None) -> None:
        self._client.__exit__(kind, error, at)

    def _connected(self) -> Asking:
        return Asking(self._bootstrap, "asker")

    def wait_for_coordinators(self) -> None:
        for question, answer in COORDINATORS.items():
            until(partial(self._tells, question, answer), WAIT_S, f"{answer} as the answer to {question}")

    def _tells(self, question: str, answer: str) -> bool:
        response = self.ask(question)
        return answer in response and "COORDINATOR" not in response

    def ask(self, question: str) -> str:
        """The responses of all versions; equal responses of neighbouring versions share a line."""
        match = QUESTION.fullmatch(" ".join(question.split()))
        assert match, f"no question: {question}"
        name, versions, body, keep, path = match.groups()
        lines = []
        for version in _versions(versions):
            answer = self._answer(KEYS[name], version, body)
            if keep and answer is not None:
                self._known[keep] = str(_at(answer, path))
            lines.append((version, "closes the connection" if answer is None else self._told(answer)))
        return "\n".join(_grouped(lines))

    def _answer(self, key: int, version: int, body: str) -> Any:
        """The response; None if the broker closes the connection. The next request opens a new one."""
        text = body.replace("$v", str(version))
        for name, value in self._known.items():
            text = text.replace(f"${name}", value)
        file, stem, *_ = ALL[key]
        message = _made(import_module(f"kcli_protocol.messages.{file}"), f"{stem}Request", yaml.safe_load(text))
        try:
            return self._client.ask(message, version)
        except ConnectionError:
            self._client.__exit__(None, None, None)
            self._client = self._connected()
            return None

    def _told(self, answer: Any) -> str:
        text = TIME_RANGE.sub("<range>", _shown(answer))
        return plain(RANDOM.sub("<id>", text).replace(self._port, "<port>"))


def plain(text: str) -> str:
    """An error message without the description of the request that Apache Kafka sometimes adds."""
    return INNARDS.sub("Cluster authorization failed.", text)


def _versions(text: str) -> range:
    low, _, high = text.partition("-")
    return range(int(low), int(high or low) + 1)


def _at(value: Any, path: str) -> Any:
    for step in path.split("."):
        value = value[int(step)] if step.isdigit() else getattr(value, step)
    return value


def _grouped(answers: list[tuple[int, str]]) -> Iterator[str]:
    for text, group in groupby(answers, lambda each: each[1]):
        versions = [version for version, _ in group]
        span = str(versions[0]) if len(versions) == 1 else f"{versions[0]}-{versions[-1]}"
        yield f"{span}: {text}"


# -- text to messages


def _made(module: ModuleType, struct: str, values: dict[str, Any]) -> Any:
    """A struct of `module`, which has the fields of all versions."""
    kinds = {name: kind for name, kind, *_ in module.SCHEMA[struct]}

    def convert(kind: str, value: Any) -> Any:
        return _made(module, kind, value) if kind in module.SCHEMA else FROM_TEXT.get(kind, _same)(value)

    def whole(kind: str, value: Any) -> Any:
        if value is None or not kind.startswith("[]"):
            return None if value is None else convert(kind, value)
        return [convert(kind.removeprefix("[]"), each) for each in value]

    return getattr(module, struct)(**{name: whole(kinds[name], value) for name, value in values.items()})


def _same(value: Any) -> Any:
    return value


def _records(value: Any) -> bytes:
    fields = value if isinstance(value, dict) else {"values": value}
    values, how = fields["values"], {name: each for name, each in fields.items() if name != "values"}
    at_ms = how.pop("timestamp", 1_500_000_000_000)
    timestamps = how.pop("timestamps", [at_ms] * len(values))
    max_timestamp = how.pop("max_timestamp", max(timestamps))
    records = [batch.Record(0, time, None, str(text).encode()) for time, text in zip(timestamps, values, strict=True)]
    return damaged(build(records, **how), max_timestamp=max_timestamp)


FROM_TEXT: dict[str, Callable[[Any], Any]] = {
    "uuid": UUID,
    "bytes": lambda text: str(text).encode("latin-1"),
    "records": _records,
    "string": str,
}


# -- messages to text


def _shown(value: Any, name: str = "") -> str:
    if is_dataclass(value) and not isinstance(value, type):
        rows = []
        default = type(value)()
        for field in fields(value):
            own = getattr(value, field.name)
            usual = getattr(default, field.name)
            if own != usual and (own or usual or own is None):
                rows.append(f"{field.name}: {_shown(own, field.name)}")
        return f"{{{', '.join(rows)}}}"
    if value is None:
        return "null"
    if name == "records":
        data = b"".join(map(bytes, value)) if isinstance(value, list) else bytes(value)
        return _batches(data)
    if isinstance(value, list | tuple):
        return f"[{', '.join(_shown(each) for each in value)}]"
    if name.endswith("error_code"):
        return ErrorCode(value).name
    if name == "heartbeat_interval_ms":
        return "<interval>"  # shorter while there may be news
    if name == "producer_id":
        return "<producer>"
    if isinstance(value, int) and value in LIKELY_TIMES_MS:
        return "<time>"
    if isinstance(value, bytes | bytearray | memoryview):
        return repr(bytes(value))[1:]
    return str(value)


def _batches(data: bytes) -> str:
    rows = []
    for at, head in batch.headers(data):
        if at + head.size > len(data):
            rows.append("a part")
            break
        offsets = [f"{each.offset}={(each.value or b'').decode('latin-1')!r}" for each in body.of_batch(data, at)]
        rows.append(f"({', '.join(offsets)})")
    return " ".join(rows)
