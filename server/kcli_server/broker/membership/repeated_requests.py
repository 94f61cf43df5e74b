"""Adjusts the responses to requests that were resent after the controller was lost, and may already have taken effect.

A resent CreateTopics gets TOPIC_ALREADY_EXISTS for the topic that its own first attempt created. Apache Kafka's broker
returns that error, and the user believes that another client created the topic. Here the topic gets REQUEST_TIMED_OUT,
because all that is known is that the request may have taken effect. Other results are unchanged.
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode

# By API key: the errors that may be an effect of the first attempt.
POSSIBLE_OWN_EFFECTS: Mapping[int, tuple[ErrorCode, ...]] = {
    ApiKey.CREATE_TOPICS: (ErrorCode.TOPIC_ALREADY_EXISTS,),
    ApiKey.DELETE_TOPICS: (ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.UNKNOWN_TOPIC_ID),
    ApiKey.CREATE_PARTITIONS: (ErrorCode.INVALID_PARTITIONS,),
    ApiKey.UNREGISTER_BROKER: (ErrorCode.BROKER_ID_NOT_REGISTERED,),
    ApiKey.ADD_RAFT_VOTER: (ErrorCode.DUPLICATE_VOTER,),
    ApiKey.REMOVE_RAFT_VOTER: (ErrorCode.VOTER_NOT_FOUND,),
}
RESULT_ARRAYS = ("topics", "responses", "results")
WHY = "The controller was lost while it processed this request, which may have taken effect. Check before you retry."


def _with_error_codes(response: Any) -> Iterator[Any]:
    """Yield the response and each of its result entries, if they have an error code field."""
    for part in (response, *(entry for name in RESULT_ARRAYS for entry in getattr(response, name, None) or ())):
        if hasattr(part, "error_code"):
            yield part


def lost_controller(response: Any) -> bool:
    """Return whether a response has NOT_CONTROLLER, so that the request must be resent to the new controller."""
    return any(part.error_code == ErrorCode.NOT_CONTROLLER for part in _with_error_codes(response))


def mark_uncertain(api_key: int, response: Any) -> Any:
    """In a resent request's response, replace errors that the first attempt may have caused with REQUEST_TIMED_OUT."""
    for part in _with_error_codes(response):
        if part.error_code in POSSIBLE_OWN_EFFECTS.get(api_key, ()):
            part.error_code = int(ErrorCode.REQUEST_TIMED_OUT)
            if hasattr(part, "error_message"):
                part.error_message = WHY
    return response
