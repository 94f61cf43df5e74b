"""The registrations of controllers (KIP-919)."""

from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.controller_registration import ControllerRegistrationRequest
from kcli_protocol.messages.unregister_controller import UnregisterControllerRequest
from kcli_server.metadata.controller.controllers import register_controller, unregister_controller
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import (
    FeatureLevelRecord,
    RegisterControllerRecord,
    UnregisterControllerRecord,
)
from kcli_server.model.features import LEVELS, METADATA_VERSION

ACTIVE, OTHER = NodeId(1), NodeId(2)


def cluster(metadata_version: str) -> Image:
    registrations = [RegisterControllerRecord(node_id, UUID(int=node_id)) for node_id in (ACTIVE, OTHER)]
    return apply_records(Image(), [FeatureLevelRecord(METADATA_VERSION, LEVELS[metadata_version]), *registrations])


def test_a_controller_registration_is_recorded() -> None:
    decision = register_controller(cluster("3.7-IV0"), ControllerRegistrationRequest(3, UUID(int=5), False))
    assert decision.records == (RegisterControllerRecord(NodeId(3), UUID(int=5)),)


def test_controller_registration_is_unsupported_on_old_metadata_version() -> None:
    with pytest.raises(Rejected) as rejected:
        register_controller(Image(), ControllerRegistrationRequest(3))
    assert rejected.value.code is ErrorCode.UNSUPPORTED_VERSION


def test_a_controller_is_unregistered() -> None:
    decision = unregister_controller(cluster("4.4-IV2"), UnregisterControllerRequest(OTHER), active_id=ACTIVE)
    assert decision.records == (UnregisterControllerRecord(OTHER),)


@pytest.mark.parametrize(
    ("metadata_version", "controller_id", "code"),
    [
        ("4.4-IV2", ACTIVE, ErrorCode.INVALID_REQUEST),
        ("4.4-IV2", 9, ErrorCode.CONTROLLER_ID_NOT_REGISTERED),
        ("4.4-IV1", OTHER, ErrorCode.UNSUPPORTED_VERSION),
    ],
)
def test_invalid_unregister_controller_request_is_rejected(
    metadata_version: str, controller_id: int, code: ErrorCode
) -> None:
    with pytest.raises(Rejected) as rejected:
        unregister_controller(cluster(metadata_version), UnregisterControllerRequest(controller_id), active_id=ACTIVE)
    assert rejected.value.code is code
