"""UpdateFeatures (key 57): set the levels of features; a request succeeds or fails as a whole.

Errors: INVALID_REQUEST, INVALID_UPDATE_VERSION, NOT_CONTROLLER. On success, versions 0 and 1 list each feature.
Source: KIP-584, KIP-778 (v1: upgrade types, validate_only), KIP-1022 (v2: no results), KIP-853 (kraft.version).
"""

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.update_features import UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse
from kcli_server.broker.broker import Broker
from kcli_server.metadata.controller import features
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.request_context import RequestContext

LAST_WITH_RESULTS = 1


async def handle(broker: Broker, ctx: RequestContext, request: UpdateFeaturesRequest) -> UpdateFeaturesResponse:
    controller = broker.controller

    def decide(image: Image) -> ControllerResult[UpdateFeaturesResponse]:
        voters = frozenset(voter.key.id for voter in controller.voters)
        quorum = features.QuorumVersions(controller.kraft_version, controller.upgrade_rejection, voters)
        decision = features.update_features(image, broker.config.static, request, node_id=broker.node_id, quorum=quorum)
        level = features.raised_kraft_version(request, decision.response, quorum)
        if level is not None:
            controller.upgrade(level)
        return decision

    response = await controller.decide(decide)
    if ctx.api_version <= LAST_WITH_RESULTS and not response.error_code:
        done = (ErrorCode.NONE, ErrorCode.NONE.name)  # Kafka sets the message, too
        response.results = [UpdatableFeatureResult(update.feature, *done) for update in request.feature_updates]
    return response
