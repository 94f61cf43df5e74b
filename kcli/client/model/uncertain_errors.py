"""Errors after which a produce or admin request may nevertheless have taken effect."""

from kcli_protocol.errors import ErrorCode

UNCERTAIN = frozenset({
    # The response came late, or not at all.
    ErrorCode.REQUEST_TIMED_OUT, ErrorCode.NETWORK_EXCEPTION,
    # A node has appended the records, and lost its role or its followers while it waited for them to be committed.
    ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_COORDINATOR,
    ErrorCode.COORDINATOR_NOT_AVAILABLE, ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    # A node has failed in the middle of the work.
    ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.UNKNOWN_SERVER_ERROR,
})  # fmt: skip
