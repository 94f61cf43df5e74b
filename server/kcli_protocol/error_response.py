"""Builds the error response of any API, for requests that failed as a whole.

Every response has an error code field, either at the top level or in each entry (topic, partition, group). In the
second case the response repeats the request's entries, with the fields that identify them. This is derived from the
message schemas, so no API needs dedicated code.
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
# Have an error code at the top level and in each entry.
BOTH = (ApiKey.ELECT_LEADERS, ApiKey.ALTER_PARTITION_REASSIGNMENTS)
# Fields that are -1 if there is an error, as their default could be a real value.
UNKNOWN = frozenset(("base_offset", "high_watermark", "low_watermark", "committed_offset", "node_id", "port",
                     "producer_epoch"))  # fmt: skip
NULL = frozenset(("protocol_name", "entries"))  # null if there is an error, where other fields are empty
# The response fields that a request's array element can fill if it is a plain value, not a struct.
BARE = {"[]string": ("name", "group_id", "key", "transactional_id"), "[]int32": ("index",)}
# A fetch session drops these partitions, so the response has no entries for them.
FORGOTTEN = "forgotten_topics_data"


def rejection(key: int, version: int, request: Any, code: ErrorCode, message: str | None) -> Any | None:
    """Build the response to `request` with this error. Return None if this version has no error code field."""
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    schema: Rows = module.SCHEMA
    name = f"{ALL[key][1]}Response"
    response = response_of(key)
    if (field := _error_code_field(schema, name, version)) is not None:
        _set_error(response, field, code, message)
        if key not in BOTH:
            return response
    if _array_with_error_codes(schema, name, version) is None:
        return None
    if has_per_entry_errors(key, version):
        setattr(response, *error_entries(key, version, request, code, message))
    return response


def has_per_entry_errors(key: int, version: int) -> bool:
    """Return whether this API's response has an error code for each topic, partition or other item of the request.

    False for DescribeLogDirs, whose error codes belong to log directories instead.
    """
    schema: Rows = import_module(f"kcli_protocol.messages.{ALL[key][0]}").SCHEMA
    return (
        key != ApiKey.DESCRIBE_LOG_DIRS
        and _array_with_error_codes(schema, f"{ALL[key][1]}Response", version) is not None
    )


def error_entries(
    key: int, version: int, request: Any, code: ErrorCode, message: str | None = None, *, innermost: bool = False
) -> tuple[str, list[Any]]:
    """Build a response entry with error `code` for each topic, partition or other item in `request`.

    Return the name of the response's array field, and the entries.

    innermost  if both an entry and its children have an error code, set the children's: partitions, not their group
    """
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    schema: Rows = module.SCHEMA
    array_field = _array_with_error_codes(schema, f"{ALL[key][1]}Response", version)
    assert array_field is not None, ALL[key]
    array, struct = array_field
    request_entries = _request_entries(schema, f"{ALL[key][1]}Request", version, request)
    if key == ApiKey.ALTER_REPLICA_LOG_DIRS:
        request_entries = [topic for directory in request_entries for topic in directory["entries"]]
    elif key == ApiKey.ALTER_USER_SCRAM_CREDENTIALS:
        request_entries = list({entry["name"]: entry for entry in request_entries}.values())
    return array, [_error_entry(module, struct, version, entry, code, message, innermost) for entry in request_entries]


def _error_entry(
    module: Any, struct: str, version: int, entry: dict[str, Any], code: ErrorCode, message: str | None, innermost: bool
) -> Any:
    response_entry = getattr(module, struct)()
    for field in fields(response_entry):
        alias = ALIASES.get(field.name, field.name)
        if alias in KEYS and alias in entry:
            setattr(response_entry, field.name, entry[alias])
    code_field = _error_code_field(module.SCHEMA, struct, version)
    array_field = _array_with_error_codes(module.SCHEMA, struct, version)
    if code_field is not None and not (innermost and array_field and entry["entries"]):
        _set_error(response_entry, code_field, code, message)
        return response_entry
    assert array_field is not None
    children = [
        _error_entry(module, array_field[1], version, inner, code, message, innermost) for inner in entry["entries"]
    ]
    setattr(response_entry, array_field[0], children)
    return response_entry


def _set_error(response: Any, field: str, code: ErrorCode, message: str | None) -> None:
    setattr(response, field, int(code))
    for response_field in fields(response):
        if response_field.name in UNKNOWN:
            setattr(response, response_field.name, -1)
        elif response_field.name in NULL:
            setattr(response, response_field.name, None)
        elif response_field.name == "records":
            response.records = b""  # librdkafka closes the connection if records are null
    if hasattr(response, MESSAGE):
        response.error_message = message


def _request_entries(schema: Rows, struct: str, version: int, message: Any) -> list[dict[str, Any]]:
    """Return the items of a request's arrays, such as its topics, as dicts of their fields.

    Nested items, such as a topic's partitions, are under the key "entries".
    """
    entries: list[dict[str, Any]] = []
    for field, type_, first, last, *_ in schema[struct]:
        if not first <= version <= last or not type_.startswith("[]") or field == FORGOTTEN:
            continue
        inner = type_.removeprefix("[]")
        for entry in getattr(message, field) or ():
            if inner in schema:
                scalars = {ALIASES.get(f.name, f.name): getattr(entry, f.name) for f in fields(entry)}
                entries.append(scalars | {"entries": _request_entries(schema, inner, version, entry)})
            elif type_ in BARE:
                entries.append(dict.fromkeys(BARE[type_], entry) | {"entries": []})
    return entries


def _error_code_field(schema: Rows, struct: str, version: int) -> str | None:
    """Return the name of a struct's error code field, or None if it has none."""
    served = (name for name, _, first, last, *_ in schema[struct] if first <= version <= last)
    return next((name for name in served if name in CODES), None)


def _array_with_error_codes(schema: Rows, struct: str, version: int) -> tuple[str, str] | None:
    """Return (field, element type) of a struct's array whose entries have an error code at any depth, or None."""
    for field, type_, first, last, *_ in schema[struct]:
        inner = type_.removeprefix("[]")
        if not type_.startswith("[]") or inner not in schema or not first <= version <= last:
            continue
        if (
            _error_code_field(schema, inner, version) is not None
            or _array_with_error_codes(schema, inner, version) is not None
        ):
            return field, inner
    return None


def response_of(key: int) -> Any:
    """Return a new response message for the API key `key`, with default values in all fields."""
    module = import_module(f"kcli_protocol.messages.{ALL[key][0]}")
    return getattr(module, f"{ALL[key][1]}Response")()
