"""Reassigns partitions in batches: a controller that processed thousands at once would lose the quorum leadership.

Batches are independent, because each partition succeeds or fails separately. After a failure, the reassignments of
earlier batches may already have started.
Source: KIP-455.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from kcli_protocol.messages.alter_partition_reassignments import (
    AlterPartitionReassignmentsRequest,
    ReassignablePartitionResponse,
    ReassignableTopic,
    ReassignableTopicResponse,
)
from kcli_protocol.messages.alter_partition_reassignments import AlterPartitionReassignmentsResponse as Response
from kcli_server.active_controller.controller import ActiveController
from kcli_server.metadata import configs_lookup
from kcli_server.metadata.controller import reassignments
from kcli_server.metadata.controller.controller_result import MAX_RECORDS_PER_REQUEST, ControllerResult
from kcli_server.metadata.image import Image

PARTITIONS_PER_PIECE = 200


async def reassign_partitions(
    controller: ActiveController, static: configs_lookup.StaticConfigs, request: AlterPartitionReassignmentsRequest
) -> Response:
    """Process an AlterPartitionReassignments request, and wait for the commit. Raises Rejected(NOT_CONTROLLER)."""
    remaining_records = MAX_RECORDS_PER_REQUEST

    def decide(piece: AlterPartitionReassignmentsRequest, image: Image) -> ControllerResult[Response]:
        nonlocal remaining_records
        decision = reassignments.alter_reassignments(image, static, piece, remaining_records)
        remaining_records -= len(decision.records)
        return decision

    pieces = list(_pieces(request))
    responses = await controller.decide_in_turns(partial(decide, piece) for _, piece in pieces)
    results_by_topic: list[list[ReassignablePartitionResponse]] = [[] for _ in request.topics]
    for (indexes, _), response in zip(pieces, responses, strict=True):
        for index, result in zip(indexes, response.responses, strict=True):
            results_by_topic[index] += result.partitions
    named = zip(request.topics, results_by_topic, strict=True)
    return replace(
        responses[0], responses=[ReassignableTopicResponse(topic.name, partitions) for topic, partitions in named]
    )


def _pieces(
    request: AlterPartitionReassignmentsRequest,
) -> Iterator[tuple[list[int], AlterPartitionReassignmentsRequest]]:
    """Split a reassignment request into smaller requests of limited partition count. A large topic spans several.

    Each is yielded with the indexes that its topics have in the original request.
    """
    indexes: list[int] = []
    topics: list[ReassignableTopic] = []
    room = PARTITIONS_PER_PIECE
    for index, topic in enumerate(request.topics):
        for at in range(0, len(topic.partitions) or 1, PARTITIONS_PER_PIECE):
            partitions = topic.partitions[at : at + PARTITIONS_PER_PIECE]
            if len(partitions) > room:
                yield indexes, replace(request, topics=topics)
                indexes, topics, room = [], [], PARTITIONS_PER_PIECE
            indexes.append(index)
            topics.append(ReassignableTopic(topic.name, partitions))
            room -= len(partitions)
    yield indexes, replace(request, topics=topics)
