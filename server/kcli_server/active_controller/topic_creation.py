"""Creating topics in the active controller.

Source: KIP-4.
"""

from kcli_protocol.ids import TopicId
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest, CreateTopicsResponse
from kcli_server.active_controller.controller import ActiveController
from kcli_server.metadata import configs_lookup
from kcli_server.metadata.controller import topics
from kcli_server.metadata.controller.controller_result import ChargeQuota, ControllerResult, no_quota
from kcli_server.metadata.image import Image
from kcli_server.ports import Rng

TOPICS_PER_PIECE = 50


async def create_topics(
    controller: ActiveController,
    static: configs_lookup.StaticConfigs,
    rng: Rng,
    request: CreateTopicsRequest,
    count: ChargeQuota = no_quota,
) -> CreateTopicsResponse:
    """Process a CreateTopics request, and wait for the commit. Raises Rejected(NOT_CONTROLLER).

    A request for many topics is processed in batches: a controller that does nothing else for a second loses the quorum
    leadership. Each topic succeeds or fails independently; after a failure, earlier topics may already exist.
    """
    remaining_partitions = topics.MAX_PARTITIONS_PER_REQUEST

    def decide(image: Image, part: CreateTopicsRequest) -> ControllerResult[CreateTopicsResponse]:
        nonlocal remaining_partitions
        decision = topics.create_topics(
            image=image,
            static=static,
            request=part,
            new_id=lambda: TopicId(rng.uuid()),
            random_below=rng.below,
            max_partitions=remaining_partitions,
            charge_quota=count,
            ignores_case=controller.ignores_case,
        )
        remaining_partitions -= sum(topic.num_partitions for topic in decision.response.topics if not topic.error_code)
        return decision

    def key(topic: CreatableTopic) -> str:
        return topic.name.replace(".", "_").lower()  # names that may collide have the same key

    return await controller.decide_by_entries(
        decide, request, request_field="topics", response_field="topics", key=key, max_entries=TOPICS_PER_PIECE
    )
