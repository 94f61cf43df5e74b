"""The field `key_checksum` or `value_checksum` of a record in JSON, which shows the producer what has been edited.

1a2b3c4d           the CRC-32 of the bytes
1a2b3c4d-5e6f7a8b  and that of the decoded value, if only a registry's schema can compare it with the bytes
1a2b3c4d-5e6f7a8b  or that of its exact text, if the line does not say which format or schema file has decoded it
"""

import json
import re
from contextlib import suppress
from zlib import crc32

import orjson

_PARSER = json.JSONDecoder(parse_int=float)
_NEGATIVE_ZERO = re.compile(rb"-0\.0\b")


def of_record(data: bytes, decoded_json: bytes, schema_type: object) -> str:
    checksum = f"{crc32(data):08x}"
    if schema_type is None:
        return f"{checksum}-{crc32(decoded_json):08x}"
    return checksum if schema_type == "JSON" else f"{checksum}-{_of_json(decoded_json)}"


def is_as_consumed(checksum: object, data: bytes, decoded_json: bytes) -> bool:
    """Return whether a line without a schema has the very bytes and decoded value that the consumer printed."""
    return checksum == of_record(data, decoded_json, None)


def has_other_bytes(checksum: object, data: bytes) -> bool:
    """Return whether a line's checksum, which may be missing, shows that these are not the consumed bytes."""
    return isinstance(checksum, str) and checksum.partition("-")[0] != f"{crc32(data):08x}"


def has_other_decoded_value(checksum: object, decoded_json: bytes) -> bool:
    return isinstance(checksum, str) and "-" in checksum and not checksum.endswith(_of_json(decoded_json))


def _of_json(text: bytes) -> str:
    """Return a checksum that survives tools such as jq, which sort names, turn numbers into doubles and reword them."""
    with suppress(orjson.JSONEncodeError, RecursionError):  # if it is nested too deeply, the text counts as it is
        text = orjson.dumps(_PARSER.raw_decode(text.decode())[0], option=orjson.OPT_SORT_KEYS)
    return f"{crc32(_NEGATIVE_ZERO.sub(b'0.0', text)):08x}"
