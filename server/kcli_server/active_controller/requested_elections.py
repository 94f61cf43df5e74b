"""Runs ElectLeaders requests in batches, so that other requests are served while thousands of leaders are elected.

Batches are independent, because each partition succeeds or fails separately. After a failure, the elections of earlier
batches may already have taken effect.
Source: KIP-183, KIP-460.
"""

from dataclasses import replace
from functools import partial

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.elect_leaders import (
    ElectLeadersRequest,
    ElectLeadersResponse,
    ReplicaElectionResult,
    TopicPartitions,
)
from kcli_server.active_controller.controller import ActiveController
from kcli_server.background.loop_turns import split_topics
from kcli_server.metadata import configs_lookup
from kcli_server.metadata.controller import elect_leaders
from kcli_server.metadata.controller.controller_result import MAX_RECORDS_PER_REQUEST, ControllerResult
from kcli_server.metadata.image import Image

PARTITIONS_PER_PIECE = 200


async def run_elections(
    controller: ActiveController, static: configs_lookup.StaticConfigs, request: ElectLeadersRequest
) -> ElectLeadersResponse:
    """Process an ElectLeaders request. Raises Rejected: NOT_CONTROLLER, INVALID_REQUEST, POLICY_VIOLATION."""
    is_for_all = request.topic_partitions is None
    topics = (
        elect_leaders.partitions_to_elect(controller.image, request) if is_for_all else request.topic_partitions or ()
    )
    count = sum(len(topic.partitions) for topic in topics)
    if not is_for_all and count <= PARTITIONS_PER_PIECE:
        return await controller.decide(lambda image: elect_leaders.elect_leaders(image, static, request))
    if is_for_all and count > MAX_RECORDS_PER_REQUEST:
        raise Rejected(ErrorCode.POLICY_VIOLATION, "Unable to perform excessively large batch operation.")

    def decide(piece: list[TopicPartitions], image: Image) -> ControllerResult[ElectLeadersResponse]:
        return elect_leaders.elect_leaders(image, static, replace(request, topic_partitions=piece))

    responses = await controller.decide_in_turns(
        partial(decide, piece) for piece in split_topics(topics, PARTITIONS_PER_PIECE)
    )
    results = {topic.topic: ReplicaElectionResult(topic.topic, []) for topic in topics}
    for result in (topic for response in responses for topic in response.replica_election_results):
        partition_results = [
            partition
            for partition in result.partition_result
            if not is_for_all or partition.error_code != ErrorCode.ELECTION_NOT_NEEDED
        ]
        results[result.topic].partition_result = [*results[result.topic].partition_result, *partition_results]
    return ElectLeadersResponse(replica_election_results=list(results.values()))
