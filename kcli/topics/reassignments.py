"""The reassignments in progress, for the views and descriptions of topics."""

from collections.abc import Iterable

from kcli.client.admin import Admin
from kcli.client.model import Reassignment
from kcli.client.transport.deadlines import SILENCE_LIMIT_MS
from kcli.errors import BrokerError, Unreachable
from kcli_protocol.errors import ErrorCode


def query_reassignments(admin: Admin) -> tuple[Iterable[Reassignment], str | None]:
    """Return the reassignments, and why they are unknown, or None.

    As in Kafka's tool, a lack of authorization or support is not reported.
    """
    try:
        # Only the controller knows the reassignments; without one, brokers would wait for it to be elected.
        with admin.within(SILENCE_LIMIT_MS):
            return admin.list_partition_reassignments(), None
    except BrokerError as error:
        is_optional = error.code in (ErrorCode.CLUSTER_AUTHORIZATION_FAILED, ErrorCode.UNSUPPORTED_VERSION)
        return (), None if is_optional else error.message
    except Unreachable:
        return (), "no controller responds"
