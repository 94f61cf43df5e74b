"""Optional reads. A failed read returns `Unknown`, which cannot be mistaken for an empty result."""

from collections.abc import Callable
from typing import final

from kcli.changes import outcomes
from kcli.client.admin import Admin
from kcli.client.model import ANY_TOPIC
from kcli.client.transport import request_trace
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS
from kcli.errors import ClusterChanged, Failure, WrongRule
from kcli_protocol.errors import Rejected

# How long each call for a preview may take.
PREVIEW_TIMEOUT_MS = 5000


@final
class Unknown:
    """Stands in for the result of a read that has failed.

    It is neither false nor iterable, so the type checker rejects `result or {}`: a caller has to test for this class.
    """

    def __init__(self, failure: Failure) -> None:
        self.failure = failure


def if_allowed[Result](
    read: Callable[[], Result], is_rejection: Callable[[Failure], bool] = outcomes.is_rejection
) -> Result | Unknown:
    """Return the result of `read`, or Unknown if the user is not authorized or the cluster does not support it.

    Raises Failure if the cluster does not respond, since a retry may succeed.
    """
    try:
        with request_trace.optional_requests():
            return read()
    except Failure as failure:
        if not is_rejection(failure):
            raise
        return Unknown(failure)


def if_available[Result](admin: Admin, read: Callable[[], Result], *, is_preview: bool = True) -> Result | Unknown:
    """Call `read` to fetch optional data from the cluster; return Unknown if it fails or times out.

    is_preview  false if Unknown would stop or limit a change, so that the read has to wait for slow brokers
    """
    timeout_ms = PREVIEW_TIMEOUT_MS if is_preview else SILENCE_LIMIT_MS
    try:
        with request_trace.optional_requests(), admin.within(timeout_ms, limits_calls=is_preview):
            return read()
    except ClusterChanged, WrongRule:
        raise
    except Failure as failure:
        return Unknown(failure)
    except Rejected as corrupt_batch:
        return Unknown(Failure(str(corrupt_batch)))


def may_hide_topics(admin: Admin) -> bool:
    """Return whether brokers may omit topics from listings, as the user is not authorized to describe all topics."""
    return isinstance(if_available(admin, lambda: admin.describe_topics([ANY_TOPIC]), is_preview=False), Unknown)
