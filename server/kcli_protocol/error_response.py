"""Builds the error response of any API, for requests that failed as a whole.

Every response has a field for an error code, at its top or in each row. In the second case the response repeats the
rows of the request, with the fields that identify them. This is derived from the schemas of messages, so that no API
needs code of its own.
"""

from dataclasses import fields
from importlib import import_module
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.schema import Rows

CODES = ("error_code", "partition_error_code")
MESSAGE = "error_message"
# Fields that have different names in requests and responses.
ALIASES = {"topic": "name", "topic_name": "name", "user": "name", "partition": "index", "partition_index": "index",
           "partition_id": "index"}  # fmt: skip
KEYS = {"name", "index", "topic_id", "group_id", "key", "transactional_id", "resource_type", "resource_name",
        "producer_id", "entity"}  # fmt: skip
BOTH = (ApiKey.ELECT_LEADERS, ApiKey.ALTER_PARTITION_REASSIGNMENTS)  # have a code at the top, and in each row
# Fields that are -1 if there is an error, as their default could be a real value.
UNKNOWN = frozenset(("base_offset", "high_watermark", "low_watermark", "committed_offset", "node_id", "port",
                     "producer_epoch"))  # fmt: skip
NULL = frozenset(("protocol_name", "entries"))  # null if there is an error, where other fields are empty
# The fields that a row of a request can stand for if it is no struct.
BARE = {"[]string": ("name", "group_id", "key", "transactional_id"), "[]int32": ("index",)}
# A session forgets these partitions, so the response has no rows for them.
FORGOTTEN = "forgotten_topics_data"


def refusal(key: int, version: int, request: Any, code: ErrorCode, message: str | None) -> Any | None:
    """The response to `request` with this error; None if the response of this version has no field for it."""
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    schema: Rows = module.SCHEMA
    name = f"{ALL[key][1]}Response"
    response = response_of(key)
    if (field := _code(schema, name, version)) is not None:
        _set_error(response, field, code, message)
        if key not in BOTH:
            return response
    if _coded_rows(schema, name, version) is None:
        return None
    if has_error_rows(key, version):
        setattr(response, *refused_rows(key, version, request, code, message))
    return response


def has_error_rows(key: int, version: int) -> bool:
    """Whether the rows of a request can have errors of their own. Those of DescribeLogDirs belong to directories."""
    schema: Rows = import_module(f"kcli_protocol.messages.{ALL[key][0]}").SCHEMA
    return key != ApiKey.DESCRIBE_LOG_DIRS and _coded_rows(schema, f"{ALL[key][1]}Response", version) is not None


def refused_rows(
    key: int, version: int, request: Any, code: ErrorCode, message: str | None = None, *, innermost: bool = False
) -> tuple[str, list[Any]]:
    """The name of the response's array of rows, and a row with this error for each row of `request`.

    innermost  where both a row and its own rows can have an error, the latter get it: partitions, not their group
    """
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    schema: Rows = module.SCHEMA
    rows = _coded_rows(schema, f"{ALL[key][1]}Response", version)
    assert rows is not None, ALL[key]
    array, struct = rows
    request_rows = _request_rows(schema, f"{ALL[key][1]}Request", version, request)
    if key == ApiKey.ALTER_REPLICA_LOG_DIRS:
        request_rows = [topic for directory in request_rows for topic in directory["rows"]]
    elif key == ApiKey.ALTER_USER_SCRAM_CREDENTIALS:
        request_rows = list({row["name"]: row for row in request_rows}.values())
    return array, [_echo(module, struct, version, row, code, message, innermost) for row in request_rows]


def _echo(
    module: Any, struct: str, version: int, row: dict[str, Any], code: ErrorCode, message: str | None, innermost: bool
) -> Any:
    response_row = getattr(module, struct)()
    for field in fields(response_row):
        alias = ALIASES.get(field.name, field.name)
        if alias in KEYS and alias in row:
            setattr(response_row, field.name, row[alias])
    code_field = _code(module.SCHEMA, struct, version)
    rows = _coded_rows(module.SCHEMA, struct, version)
    if code_field is not None and not (innermost and rows and row["rows"]):
        _set_error(response_row, code_field, code, message)
        return response_row
    assert rows is not None
    inner_rows = [_echo(module, rows[1], version, inner, code, message, innermost) for inner in row["rows"]]
    setattr(response_row, rows[0], inner_rows)
    return response_row


def _set_error(response: Any, field: str, code: ErrorCode, message: str | None) -> None:
    setattr(response, field, int(code))
    for other in fields(response):
        if other.name in UNKNOWN:
            setattr(response, other.name, -1)
        elif other.name in NULL:
            setattr(response, other.name, None)
        elif other.name == "records":
            response.records = b""  # librdkafka closes the connection over records that are null
    if hasattr(response, MESSAGE):
        response.error_message = message


def _request_rows(schema: Rows, struct: str, version: int, message: Any) -> list[dict[str, Any]]:
    """The rows of a request, or of one of its rows, as dicts. Rows of a row are in "rows"."""
    rows: list[dict[str, Any]] = []
    for field, type_, first, last, *_ in schema[struct]:
        if not first <= version <= last or not type_.startswith("[]") or field == FORGOTTEN:
            continue
        inner = type_.removeprefix("[]")
        for row in getattr(message, field) or ():
            if inner in schema:
                scalars = {ALIASES.get(f.name, f.name): getattr(row, f.name) for f in fields(row)}
                rows.append(scalars | {"rows": _request_rows(schema, inner, version, row)})
            elif type_ in BARE:
                rows.append(dict.fromkeys(BARE[type_], row) | {"rows": []})
    return rows


def _code(schema: Rows, struct: str, version: int) -> str | None:
    """The field of a struct for an error code."""
    served = (name for name, _, first, last, *_ in schema[struct] if first <= version <= last)
    return next((name for name in served if name in CODES), None)


def _coded_rows(schema: Rows, struct: str, version: int) -> tuple[str, str] | None:
    """The array of a struct whose rows, or their rows, have a field for an error code."""
    for field, type_, first, last, *_ in schema[struct]:
        inner = type_.removeprefix("[]")
        if not type_.startswith("[]") or inner not in schema or not first <= version <= last:
            continue
        if _code(schema, inner, version) is not None or _coded_rows(schema, inner, version) is not None:
            return field, inner
    return None


def response_of(key: int) -> Any:
    """A new response with default values."""
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    return getattr(module, f"{ALL[key][1]}Response")()
