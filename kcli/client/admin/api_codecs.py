"""How the requests of each API are encoded, and their responses decoded.

Requests and responses are messages of `kcli_protocol`, for example MetadataRequest.
"""

from collections.abc import Callable
from functools import cache, partial
from typing import Any, NamedTuple

from kcli_protocol import api
from kcli_protocol.buffers import Buffer
from kcli_protocol.messages.by_hand import ALL

KEYS = {stem: key for key, (_, stem, *_) in ALL.items()}
# Newer versions identify topics by id, which would need another look-up.
NEWEST = {"OffsetFetch": 9, "OffsetCommit": 9, "Fetch": 12}
FACTOR_GUARD_SINCE = 1  # the version of AlterPartitionReassignments in Kafka 4.1


class ApiCodec(NamedTuple):
    """One API: the versions that kcli supports, and how to encode requests and decode responses in each."""

    name: str
    key: int
    oldest: int
    newest: int
    encode: Callable[[int, Any], Buffer]
    decode: Callable[[int, Buffer], Any]


@cache
def codec(name: str) -> ApiCodec:
    """The codec of an API of `kcli_protocol`, for example of "Metadata"."""
    key = KEYS[name]
    oldest, newest = api.served_versions(key)
    return ApiCodec(
        name,
        key,
        oldest=oldest,
        newest=min(newest, NEWEST.get(name, newest)),
        encode=partial(api.encode_request, key),
        decode=partial(api.decode_response, key),
    )


def codec_of(request: Any) -> ApiCodec:
    """The codec of a request, without the versions that would drop its guard of the replication factor."""
    api_codec = codec(type(request).__name__.removesuffix("Request"))
    if api_codec.name == "AlterPartitionReassignments" and not request.allow_replication_factor_change:
        return api_codec._replace(oldest=FACTOR_GUARD_SINCE)
    return api_codec
