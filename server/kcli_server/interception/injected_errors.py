"""Where a fault rule's error is placed in a response, and how it is merged with the entries that were served.

An error for a whole request is placed where Apache Kafka's getErrorResponse puts it. An error for some entries is
placed in those entries, as is any error that Kafka returns only for topics and partitions: clients look for it nowhere
else.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, NamedTuple

from kcli_protocol import api as wire
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.error_response import CODES, error_entries, has_per_entry_errors, rejection, response_of
from kcli_protocol.errors import ErrorCode
from kcli_protocol.schema import Struct
from kcli_server.interception.selector import Selector
from kcli_server.interception.subjects import PARTITION, TOPIC, Subject, TopicNames, keep_entries, subjects

FIRST_FETCH_WITH_IDS = 13
PARTITION_ERRORS = frozenset({
    ErrorCode.CORRUPT_MESSAGE, ErrorCode.FENCED_LEADER_EPOCH, ErrorCode.INCONSISTENT_TOPIC_ID,
    ErrorCode.INVALID_RECORD_STATE, ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.KAFKA_STORAGE_ERROR,
    ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE,
    ErrorCode.OFFSET_NOT_AVAILABLE, ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.REPLICA_NOT_AVAILABLE,
    ErrorCode.TOPIC_AUTHORIZATION_FAILED, ErrorCode.UNKNOWN_LEADER_EPOCH, ErrorCode.UNKNOWN_TOPIC_ID,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNSTABLE_OFFSET_COMMIT, ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
})  # fmt: skip
# The fields that identify an entry of a response.
IDENTIFYING = (
    "name", "topic", "topic_name", "topic_id", "index", "partition", "partition_index", "partition_id", "group_id",
    "key", "transactional_id", "resource_type", "resource_name",
)  # fmt: skip


class InjectedError(NamedTuple):
    """An injected error response for all or part of a request.

    response  has only the entries with the error
    is_whole  whether it is the entire response; otherwise `merge` combines it with the served response
    """

    response: Any
    is_whole: bool


def inject_error(
    api_key: int, version: int, request: Any, selector: Selector, code: ErrorCode, topic_names: TopicNames
) -> InjectedError:
    """Build the error response for the request entries that `selector` matches. At least one must match."""
    struct = wire.request_struct(api_key, version)
    selected = keep_entries(struct, request, topic_names, selector.selects_subject)
    is_for_topics = not {TOPIC, PARTITION}.isdisjoint(selector.subject) or (
        code in PARTITION_ERRORS and any(TOPIC in subject for subject in subjects(struct, selected, topic_names))
    )
    has_others = keep_entries(struct, request, topic_names, is_not_selected(selector)) is not None
    if not (is_for_topics or has_others) or not has_per_entry_errors(api_key, version):
        return InjectedError(error_response(api_key, version, request, code), is_whole=True)
    array, entries = error_entries(api_key, version, selected, code, code.words, innermost=is_for_topics)
    return InjectedError(replace(response_of(api_key), **{array: entries}), is_whole=False)


def is_not_selected(selector: Selector) -> Callable[[Subject], bool]:
    return lambda subject: not selector.selects_subject(subject)


def error_response(api_key: int, version: int, request: Any, code: ErrorCode) -> Any:
    """The response to a request that has failed as a whole."""
    response = rejection(api_key, version, request, code, code.words)
    if response is None:
        return response_of(api_key)
    # For these APIs Kafka repeats the error in the entries, unless it is only a top-level error, like a session's.
    if api_key in (ApiKey.METADATA, ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS) or (
        api_key == ApiKey.FETCH and version < FIRST_FETCH_WITH_IDS
    ):
        setattr(response, *error_entries(api_key, version, request, code, code.words))
    return response


def merge(struct: Struct, served: Any, rejected: Any) -> Any:
    """Merge an injected error into a served response (or entry): rejected entries replace served ones, or are added."""
    if any(getattr(rejected, field.name) for field in struct.fields if field.name in CODES):
        return rejected
    arrays = {}
    for field in struct.fields:
        if field.array and isinstance(field.type, Struct) and (rejected_array := getattr(rejected, field.name)):
            entries = list(getattr(served, field.name) or ())
            names = _identifying_fields(field.type, rejected_array[0])
            positions = {tuple(getattr(entry, name) for name in names): at for at, entry in enumerate(entries)}
            for entry in rejected_array:
                position = positions.get(tuple(getattr(entry, name) for name in names))
                if position is None:
                    entries.append(entry)
                else:
                    entries[position] = merge(field.type, entries[position], entry)
            arrays[field.name] = entries
    return replace(served, **arrays)


def _identifying_fields(struct: Struct, rejected_entry: Any) -> list[str]:
    """Return the fields by which entries are matched.

    A rejected entry has a topic's name or id, a served one may have both.
    """
    names = [field.name for field in struct.fields if field.name in IDENTIFYING]
    if "topic_id" not in names:
        return names
    return ["topic_id"] if rejected_entry.topic_id.int else [name for name in names if name != "topic_id"]
