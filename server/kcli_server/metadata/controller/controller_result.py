"""ControllerResult: the controller's response to a request, and the metadata records that apply the request.

A decision function reads an image and returns a ControllerResult; it changes nothing. The records are appended to the
metadata log, the response is sent when they are committed there, and the image changes when they are replayed.
"""

from collections.abc import Callable

from kcli_protocol.values import value_class
from kcli_server.metadata.metadata_records import Record

MAX_RECORDS_PER_REQUEST = 10_000

ChargeQuota = Callable[[int], None]  # for the partitions that a client creates or deletes; raises Rejected


@value_class
class ControllerResult[R_co]:
    """A controller decision: a response, and metadata records that are appended atomically as one batch."""

    records: tuple[Record, ...]
    response: R_co


def no_quota(partitions: int) -> None:
    """Do nothing: the `charge_quota` callback for partitions that are exempt from the mutation quota.

    It is used for the partitions that nodes create themselves.
    """
