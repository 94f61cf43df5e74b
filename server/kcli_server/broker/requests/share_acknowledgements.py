"""Shared code of ShareFetch and ShareAcknowledge: request validation, and acknowledgement of records.

Source: KIP-932, KIP-1222 (renewals).
"""

from asyncio import Future
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import TopicId, TopicIdPartition
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_share_protocol
from kcli_server.broker.partitions.partition import Partition
from kcli_server.request_context import RequestContext
from kcli_server.shares.record_deliveries import REJECT, RENEW, Acknowledgement

Result = Rejected | Future[Rejected | None] | None  # the error, or a future for it; None: success
MAX_MEMBER_ID_LENGTH = 36
FIRST_RENEWING_VERSION = 2  # of both APIs


def check_request(broker: Broker, request: Any) -> tuple[str, str]:
    """Validate a share request, and return its group id and member id.

    Raises Rejected: INVALID_REQUEST, UNSUPPORTED_VERSION.
    """
    check_share_protocol(broker.image)
    if request.group_id is None or not request.member_id or len(request.member_id) > MAX_MEMBER_ID_LENGTH:
        raise Rejected(ErrorCode.INVALID_REQUEST)
    return request.group_id, request.member_id


def find_partition(broker: Broker, ctx: RequestContext, tp: TopicIdPartition) -> Partition:
    """The partition, if this broker has it and the member may read it. Raises Rejected."""
    if broker.authorizer is not None:
        name = broker.image.topic_names.get(TopicId(tp[0]))
        client = ctx.principal, ctx.client_host, ApiKey.SHARE_FETCH, ctx.api_version, "ShareFetch"
        if name is not None and not broker.authorizer.can_read_topic(*client, name):
            raise Rejected(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    return broker.partition(*tp)


def acknowledgements_of(topics: Iterable[Any]) -> dict[TopicIdPartition, Sequence[Any]]:
    """The acknowledgements of a request, for those partitions that have some."""
    return {
        (topic.topic_id, partition.partition_index): partition.acknowledgement_batches
        for topic in topics
        for partition in topic.partitions
        if partition.acknowledgement_batches
    }


def acknowledge(
    broker: Broker, ctx: RequestContext, request: Any, batches: Mapping[TopicIdPartition, Sequence[Any]]
) -> dict[TopicIdPartition, Result]:
    """Apply the acknowledgements of a ShareFetch or ShareAcknowledge, and return each partition's result.

    A ShareFetch applies them before it fetches.
    """
    max_type = RENEW if ctx.api_version >= FIRST_RENEWING_VERSION else REJECT
    results: dict[TopicIdPartition, Result] = {}
    for tp, partition_batches in batches.items():
        try:
            acknowledgements = _parse_acknowledgements(partition_batches, max_type, renews=request.is_renew_ack)
            partition = find_partition(broker, ctx, tp)
            partition.metrics.share_acknowledgements += 1
            results[tp] = _acknowledge_partition(broker, request, partition, acknowledgements)
        except Rejected as error:
            results[tp] = error
    return results


def _acknowledge_partition(
    broker: Broker, request: Any, partition: Partition, batches: Sequence[Acknowledgement]
) -> Result:
    """Apply a member's acknowledgements to a partition that this broker leads. Raises Rejected."""
    try:
        partition.require_leader()
        share_partition = broker.share_partitions.get(request.group_id, (partition.topic_id, partition.index))
        if share_partition is None:
            code = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
            raise Rejected(code, code.words)
        return share_partition.acknowledge(request.member_id, batches)
    except Rejected:
        partition.metrics.failed_share_acknowledgements += 1
        raise


async def wait_until_written(results: Mapping[TopicIdPartition, Result]) -> dict[TopicIdPartition, Rejected | None]:
    """Wait until the acknowledgements are stored; return the error of each partition, or None."""
    errors: dict[TopicIdPartition, Rejected | None] = {}
    for tp, result in results.items():
        errors[tp] = await result if isinstance(result, Future) else result
    return errors


def _parse_acknowledgements(batches: Sequence[Any], max_type: int, *, renews: bool) -> list[Acknowledgement]:
    """The acknowledgements of a request, whose ranges must be in order and have valid types.

    Raises Rejected(INVALID_REQUEST).
    """
    last = -1
    for batch in batches:
        types = batch.acknowledge_types or ()
        size = batch.last_offset - batch.first_offset + 1
        is_valid = size > 0 and batch.first_offset >= last and len(types) in (1, size)
        if not is_valid or not all(0 <= kind <= max_type and (kind != RENEW or renews) for kind in types):
            raise Rejected(ErrorCode.INVALID_REQUEST)
        last = batch.last_offset
    return [Acknowledgement(batch.first_offset, batch.last_offset, batch.acknowledge_types) for batch in batches]
