"""A request that a node has recorded, as a value, a line of text, and JSON data."""

import json
import re
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from kcli.errors import few_of
from kcli.report import printable_json
from kcli.text.format_timestamps import format_utc

RESPONDED = "answered"
# A string of these characters needs no quotes in a line.
PLAIN_TEXT = re.compile(r"[\w.:/@*+-]+|\[hidden\]", re.ASCII)


class RecordedRequest(NamedTuple):
    """A client request and its outcome. `str` gives the line that `kcli cluster requests` prints.

    time_ns      when the node received it, in nanoseconds since the epoch
    api          Kafka's name of the request, such as "Produce"
    fields       keyed by protocol name, such as "acks" and "topic_data"; None if there are too many to record
    error_rows   the topics, partitions or groups of each error: {"OFFSET_OUT_OF_RANGE": ["orders-0"]}
    outcome      "answered", "connection closed", or "no response expected" (acks=0)
    faults       the ids of the faults that it triggered
    duration_ms  the time until its response was ready
    """

    time_ns: int
    node: int
    client_id: str | None
    client_address: str
    principal: str
    api: str
    version: int
    fields: Any
    error_rows: Mapping[str, Sequence[str]]
    outcome: str
    faults: Sequence[int]
    duration_ms: float

    @property
    def errors(self) -> list[str]:
        """The names of the errors in the response; empty if it has none."""
        return list(self.error_rows)

    def __str__(self) -> str:
        time = datetime.fromtimestamp(self.time_ns / 1e9).astimezone().strftime("%H:%M:%S.%f")[:-3]
        results = [
            f"{name} ({few_of([_text(item) for item in items])})" if items else name
            for name, items in self.error_rows.items()
        ]
        result = ", ".join(results or ["ok" if self.outcome == RESPONDED else self.outcome])
        faults = f" [fault {', '.join(map(str, self.faults))}]" if self.faults else ""
        fields = "(too many fields to record)" if self.fields is None else _pairs(self.fields)
        client = f"{_text(self.client_id)}  {_text(self.principal)}"
        request = f"{self.api} v{self.version}  {self.duration_ms:.1f} ms"
        return f"{time}  node {self.node}  {client}  {request}  {result}{faults}  {fields}".rstrip()

    def to_json(self) -> dict[str, object]:
        return {
            "time": format_utc(self.time_ns // 1_000_000),
            "node": self.node,
            "clientId": self.client_id,
            "clientAddress": self.client_address,
            "principal": self.principal,
            "api": self.api,
            "version": self.version,
            "fields": self.fields,
            "errors": self.errors,
            "errorRows": self.error_rows,
            "outcome": self.outcome,
            "faults": self.faults,
            "durationMs": self.duration_ms,
        }


def _pairs(fields: Mapping[str, object]) -> str:
    return " ".join(f"{name}={_text(value)}" for name, value in fields.items())


def _text(value: object) -> str:
    if isinstance(value, Mapping):
        return f"{{{_pairs(value)}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(_text, value))}]"
    if isinstance(value, str) and PLAIN_TEXT.fullmatch(value):
        return value
    return printable_json(json.dumps(value, ensure_ascii=False))
