"""Requests in the messages of kafka-python: ACLs, quotas and SCRAM credentials, which are used less often.

kcli and kcli's own broker use the same message tables, so an error in a table would not show between them. For these
APIs an independent implementation reads and writes the messages. The first use takes 20 ms, mostly for importing the
package: its producer, consumer and crc32c, which `postpone_init` postpones.

A project that has kcli for its tests chooses its own release of kafka-python. So kcli's own messages are used if that
is not release 3, and always in the process of the tests, which must find its `kafka` as it would without kcli.
"""

import sys
import threading
import warnings
from collections.abc import Mapping
from functools import cache
from typing import Any

from kcli.client.admin.api_codecs import KEYS, ApiCodec, codec
from kcli_protocol import api
from kcli_protocol.lazy_packages import postpone_init
from kcli_protocol.schema import Struct

# Its message classes are no public interface.
SUPPORTED_RELEASE = "3."


class KafkaPythonRequest:
    """A request given as plain values: a dict stands for a struct. Its response has the fields of Kafka's schema."""

    def __init__(self, name: str, /, **fields: Any) -> None:
        self.codec = _codec(name)
        self.fields = fields
        self.validate_only = fields.get("validate_only", False)


_making = threading.RLock()  # one thread at a time loads kafka-python and creates its classes


def _codec(name: str) -> ApiCodec:
    with _making, warnings.catch_warnings():
        # kafka-python 3.0 causes these. They would fail the tests of users who turn warnings into errors.
        warnings.filterwarnings("ignore", "(open|read)_text is deprecated", DeprecationWarning)
        return _new_codec(name) if _can_use_kafka_python() else _own_codec(name)


@cache
def _can_use_kafka_python() -> bool:
    is_command_line = "kcli.cli" in sys.modules
    if not is_command_line:
        return False
    postpone_init("kafka")
    try:
        from kafka.version import __version__
    except ImportError:
        return False
    return bool(__version__.startswith(SUPPORTED_RELEASE))


def _own_codec(name: str) -> ApiCodec:
    own = codec(name)

    def encode(version: int, message: KafkaPythonRequest) -> Any:
        return own.encode(version, _own_message(api.request_struct(own.key, own.newest), message.fields))

    return own._replace(encode=encode)


def _own_message(struct: Struct, fields: Mapping[str, Any]) -> Any:
    """Create a message of `kcli_protocol`, or a struct in it, from plain values. Its structs are all in arrays."""
    values = dict(fields)
    for field in struct.fields:
        if isinstance(field.type, Struct) and values.get(field.name):
            values[field.name] = [_own_message(field.type, row) for row in values[field.name]]
    return struct.make(**values)


@cache
def _new_codec(name: str) -> ApiCodec:
    request, response = _classes(name)

    def encode(version: int, message: KafkaPythonRequest) -> bytes:
        return bytes(_new_message(request, message.fields).encode(version=version))

    def decode(version: int, answer: Any) -> Any:
        return response.decode(answer, version=version)

    return ApiCodec(
        name=name, key=KEYS[name], oldest=request.min_version, newest=request.max_version, encode=encode, decode=decode
    )


def _classes(name: str) -> tuple[Any, Any]:
    """kafka-python's request and response classes for an API, made from the schemas in the package."""
    from kafka.protocol.api_message import ApiMessage

    classes = [type(ApiMessage)(name + kind, (ApiMessage,), {}) for kind in ("Request", "Response")]
    return classes[0], classes[1]


def _new_message(message: Any, fields: Mapping[str, Any]) -> Any:
    """Create a message, or a struct in it, from plain values."""
    schema = message._struct.fields
    return message(**{name: _value(schema[name], value) for name, value in fields.items()})


def _value(field: Any, value: Any) -> Any:
    if value is None or not (field.is_struct() or field.is_struct_array()):
        return value
    if field.is_struct_array():
        return [_new_message(field.data_class, item) for item in value]
    return _new_message(field.data_class, value)
