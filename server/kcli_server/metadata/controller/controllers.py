"""The registrations of controllers: their end points, and the levels of features that they support.

Source: KIP-919; the error messages are Kafka's.
"""

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.controller_registration import ControllerRegistrationRequest, ControllerRegistrationResponse
from kcli_protocol.messages.unregister_controller import UnregisterControllerRequest, UnregisterControllerResponse
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import (
    EndPoint,
    FeatureRange,
    RegisterControllerRecord,
    UnregisterControllerRecord,
)
from kcli_server.model.features import CONTROLLER_REGISTRATION_SINCE, CONTROLLER_UNREGISTRATION_SINCE


def register_controller(
    image: Image, request: ControllerRegistrationRequest
) -> ControllerResult[ControllerRegistrationResponse]:
    """Record the registration of a controller. Raises Rejected(UNSUPPORTED_VERSION)."""
    if image.metadata_version < CONTROLLER_REGISTRATION_SINCE:
        raise Rejected(
            ErrorCode.UNSUPPORTED_VERSION,
            "The current MetadataVersion is too old to support controller registrations.",
        )
    record = RegisterControllerRecord(
        NodeId(request.controller_id),
        request.incarnation_id,
        request.zk_migration_ready,
        tuple(
            EndPoint(listener.name, listener.host, listener.port, listener.security_protocol)
            for listener in request.listeners
        ),
        tuple(
            FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
            for feature in request.features
        ),
    )
    return ControllerResult((record,), ControllerRegistrationResponse(error_message=None))


def unregister_controller(
    image: Image, request: UnregisterControllerRequest, *, active_id: NodeId
) -> ControllerResult[UnregisterControllerResponse]:
    """Remove the registration of a controller that is not the active one.

    Raises Rejected: CONTROLLER_ID_NOT_REGISTERED, INVALID_REQUEST, UNSUPPORTED_VERSION.
    """
    controller_id = NodeId(request.controller_id)
    if controller_id == active_id:
        raise Rejected(ErrorCode.INVALID_REQUEST, "Controller cannot unregister itself while it is active.")
    if image.metadata_version < CONTROLLER_UNREGISTRATION_SINCE:
        raise Rejected(
            ErrorCode.UNSUPPORTED_VERSION,
            "The current MetadataVersion is too old to support controller unregistration.",
        )
    if controller_id not in image.controllers:
        raise Rejected(
            ErrorCode.CONTROLLER_ID_NOT_REGISTERED, f"Controller ID {controller_id} is not currently registered."
        )
    return ControllerResult((UnregisterControllerRecord(controller_id),), UnregisterControllerResponse())
