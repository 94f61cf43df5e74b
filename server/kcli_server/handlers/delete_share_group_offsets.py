"""DeleteShareGroupOffsets (key 92): delete the offsets of a share group without members in some topics.

Errors: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND, INVALID_GROUP_ID, NON_EMPTY_GROUP,
NOT_COORDINATOR, UNSUPPORTED_VERSION; per topic: UNKNOWN_TOPIC_OR_PARTITION (no such topic, or no offsets), and errors
of the share coordinator.
Source: KIP-932.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import ZERO_UUID
from kcli_protocol.messages.delete_share_group_offsets import (
    DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponseTopic,
)
from kcli_server.broker.broker import Broker
from kcli_server.broker.coordinators.group_coordinator import check_share_protocol
from kcli_server.broker.requests.share_offsets import forget_states
from kcli_server.request_context import RequestContext

UNKNOWN = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
NO_OFFSETS = "There is no offset information to delete."


async def handle(
    broker: Broker, ctx: RequestContext, request: DeleteShareGroupOffsetsRequest
) -> DeleteShareGroupOffsetsResponse:
    check_share_protocol(broker.image)
    if not request.group_id:
        raise Rejected(ErrorCode.INVALID_GROUP_ID)
    topics = broker.image.topics
    ids = {
        topic.topic_name: topics[topic.topic_name].topic_id for topic in request.topics if topic.topic_name in topics
    }
    codes = await forget_states(broker, request.group_id, [*ids.values()])
    responses = []
    for topic in request.topics:
        topic_id = ids.get(topic.topic_name)
        if topic_id is None:
            responses.append(
                DeleteShareGroupOffsetsResponseTopic(topic.topic_name, error_code=UNKNOWN, error_message=UNKNOWN.words)
            )
            continue
        code = codes.get(topic_id, UNKNOWN)
        message = NO_OFFSETS if topic_id not in codes else None if code is ErrorCode.NONE else code.words
        reported_id = topic_id if topic_id in codes else ZERO_UUID
        responses.append(DeleteShareGroupOffsetsResponseTopic(topic.topic_name, reported_id, code, message))
    return DeleteShareGroupOffsetsResponse(responses=responses)
