"""The error messages are those of Apache Kafka 4.4.0 in features.record."""

from dataclasses import replace

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import features
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.features import QuorumVersions, Upgrade
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.random_controller import RandomController

UP, DOWN, UNSAFE = Upgrade.UPGRADE, Upgrade.SAFE_DOWNGRADE, Upgrade.UNSAFE_DOWNGRADE
METADATA, ELR, KRAFT = "metadata.version", "eligible.leader.replicas.version", "kraft.version"
STATIC = QuorumVersions(0, lambda level: "not all of them")


def update(controller: RandomController, *updates: tuple[str, int, int], dry: bool = False) -> UpdateFeaturesResponse:
    request = UpdateFeaturesRequest(
        feature_updates=[FeatureUpdateKey(name, level, upgrade_type=kind) for name, level, kind in updates],
        validate_only=dry,
    )
    decision = features.update_features(
        controller.image, controller.static_configs, request, node_id=NodeId(0), quorum=STATIC
    )
    controller.append(decision.records)
    return decision.response


def no_error() -> UpdateFeaturesResponse:
    return UpdateFeaturesResponse(error_message=None)


def test_updating_a_feature_to_its_current_level_changes_nothing() -> None:
    controller = RandomController(0)
    before = controller.image
    assert update(controller, (METADATA, 33, UP), (ELR, 1, UP), (KRAFT, 0, UP)) == no_error()
    assert controller.image is before


def test_feature_levels_can_be_lowered_and_raised_again() -> None:
    controller = RandomController(0)
    assert update(controller, (ELR, 0, DOWN)) == no_error()
    assert controller.batches[-1][1] == (r.FeatureLevelRecord(ELR, 0),)
    assert ELR not in controller.image.features
    assert update(controller, (ELR, 1, UP)) == no_error()
    assert controller.image.feature(ELR) == 1


def test_update_features_honors_the_legacy_allow_downgrade_field() -> None:
    controller = RandomController(0)
    feature_update = FeatureUpdateKey(ELR, 0, allow_downgrade=True)
    request = UpdateFeaturesRequest(feature_updates=[feature_update])
    decision = features.update_features(controller.image, {}, request, node_id=NodeId(0), quorum=STATIC)
    assert decision.records == (r.FeatureLevelRecord(ELR, 0),)


def test_update_features_with_validate_only_changes_nothing() -> None:
    controller = RandomController(0)
    before = controller.image
    assert update(controller, (ELR, 0, DOWN), dry=True) == no_error()
    assert controller.image is before


def test_enabling_eligible_leader_replicas_sets_min_insync_replicas_for_the_cluster() -> None:
    controller = RandomController(0, elr=False)
    controller.add_brokers(1)
    controller.static_configs["min.insync.replicas"] = "2"
    controller.append((r.ConfigRecord(ResourceType.BROKER, "1", "min.insync.replicas", "3"),))
    update(controller, (ELR, 1, UP))
    assert controller.batches[-1][1] == (
        r.FeatureLevelRecord(ELR, 1),
        r.ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", "2"),
        r.ConfigRecord(ResourceType.BROKER, "1", "min.insync.replicas", None),
    )


@pytest.mark.parametrize(
    ("feature_update", "message"),
    [
        (
            (ELR, 0, UP),
            f"Invalid update version 0 for feature {ELR}. Can't downgrade the version of this feature without setting "
            "the upgrade type to either safe or unsafe downgrade.",
        ),
        ((ELR, 9, UP), f"Invalid update version 9 for feature {ELR}. Local controller 0 only supports versions 0-1"),
        ((ELR, -1, DOWN), f"Invalid update version -1 for feature {ELR}. A feature version cannot be less than 0."),
        (
            ("no.such.feature", 1, UP),
            "Invalid update version 1 for feature no.such.feature. Local controller 0 does not support this feature.",
        ),
        (
            (ELR, 1, 0),
            f"Invalid update version 1 for feature {ELR}. The controller does not support the given upgrade type.",
        ),
        ((KRAFT, 1, DOWN), f"Invalid update version 1 for feature {KRAFT}. Can't downgrade to a newer version."),
        ((KRAFT, 1, UP), "not all of them"),
        (
            (METADATA, 27, DOWN),
            "Unsupported metadata.version downgrade from 33 to 27. Refusing to perform the requested downgrade because "
            "it might delete metadata information.",
        ),
        (
            (METADATA, 20, UNSAFE),
            "Unsupported metadata.version downgrade from 33 to 20. Unsafe metadata downgrade is not supported in this "
            "version.",
        ),
        (
            (METADATA, 0, DOWN),
            "Invalid update version 0 for feature metadata.version. Local controller 0 only supports versions 7-33",
        ),
    ],
)
def test_one_invalid_feature_update_fails_the_whole_request(feature_update: tuple[str, int, int], message: str) -> None:
    controller = RandomController(0)
    before = controller.image
    response = update(controller, (ELR, 0, DOWN) if feature_update[0] != ELR else (METADATA, 33, UP), feature_update)
    assert response == UpdateFeaturesResponse(
        error_code=ErrorCode.INVALID_UPDATE_VERSION,
        error_message=f"The update failed for all features since the following feature had an error: {message}",
    )
    assert controller.image is before


def test_the_metadata_version_can_be_lowered_if_nothing_is_lost() -> None:
    controller = RandomController(0)
    controller.append((r.FeatureLevelRecord(METADATA, 29),))
    assert update(controller, (METADATA, 26, DOWN)) == no_error()
    assert controller.image.metadata_version == 26


def test_feature_level_needs_its_dependencies_finalized_or_requested() -> None:
    controller = RandomController(0, elr=False)
    controller.append((r.FeatureLevelRecord(METADATA, 22),))
    assert update(controller, (ELR, 1, UP)).error_message == (
        "The update failed for all features since the following feature had an error: Invalid update version 1 for "
        f"feature {ELR}. {ELR} could not be set to 1 because it depends on metadata.version level 23"
    )
    assert update(controller, (METADATA, 33, UP), (ELR, 1, UP)) == no_error()


def test_feature_upgrade_requires_support_by_every_node() -> None:
    controller = RandomController(0, elr=False)
    old = r.RegisterBrokerRecord(NodeId(1), features=(r.FeatureRange(METADATA, 7, 30),))
    controller.append((old,))
    assert "Broker 1 does not support this feature." in (update(controller, (ELR, 1, UP)).error_message or "")
    controller.append((r.RegisterBrokerRecord(NodeId(1), features=(r.FeatureRange(ELR, 0, 1),)),))
    registration = r.RegisterControllerRecord(NodeId(2), features=(r.FeatureRange(ELR, 0, 0),))
    controller.append((registration,))
    assert "Controller 2 only supports versions 0-0" in (update(controller, (ELR, 1, UP)).error_message or "")
    controller.append((r.RegisterControllerRecord(NodeId(2), features=(r.FeatureRange(ELR, 0, 1),)),))
    assert update(controller, (ELR, 1, UP)) == no_error()


def test_feature_update_is_rejected_while_a_voter_is_unregistered() -> None:
    controller = RandomController(0)
    quorum = STATIC._replace(voters=frozenset({NodeId(0), NodeId(2)}))
    request = UpdateFeaturesRequest(feature_updates=[FeatureUpdateKey(ELR, 0, upgrade_type=DOWN)])
    rejected = features.update_features(controller.image, {}, request, node_id=NodeId(0), quorum=quorum)
    assert rejected == ControllerResult(
        (),
        UpdateFeaturesResponse(
            error_code=ErrorCode.INVALID_UPDATE_VERSION,
            error_message="The update failed for all features since the following feature had an error: Invalid update "
            f"version 0 for feature {ELR}. controller 2 has not registered, and may not support this feature",
        ),
    )

    controller.append((r.RegisterControllerRecord(NodeId(2), features=(r.FeatureRange(ELR, 0, 1),)),))
    accepted = features.update_features(controller.image, {}, request, node_id=NodeId(0), quorum=quorum)
    assert accepted == ControllerResult((r.FeatureLevelRecord(ELR, 0),), no_error())


def test_kraft_version_is_not_raised_by_a_failed_or_validate_only_feature_update() -> None:
    """kraft.version is not part of the metadata: the quorum stores its level in a control record."""
    controller = RandomController(0)
    ready = QuorumVersions(0, lambda level: None)
    request = UpdateFeaturesRequest(feature_updates=[FeatureUpdateKey(KRAFT, 1), FeatureUpdateKey(ELR, 1)])
    decision = features.update_features(controller.image, {}, request, node_id=NodeId(0), quorum=ready)
    assert decision == ControllerResult((), no_error())
    assert features.raised_kraft_version(request, decision.response, ready) == 1
    assert features.raised_kraft_version(replace(request, validate_only=True), decision.response, ready) is None
    assert features.raised_kraft_version(request, UpdateFeaturesResponse(error_code=1), ready) is None
    assert features.raised_kraft_version(request, decision.response, QuorumVersions(1, lambda level: None)) is None


def test_all_features_of_a_release_can_be_upgraded_in_one_request() -> None:
    """KIP-1022: an upgrade ends with `kafka-features.sh upgrade --release-version`, which sets every feature."""
    controller = RandomController(0, elr=False)
    expected_levels = {
        METADATA: 33,
        ELR: 1,
        "group.version": 1,
        "share.version": 2,
        "streams.version": 1,
        "transaction.version": 2,
    }
    assert update(controller, *((name, level, UP) for name, level in expected_levels.items())) == no_error()
    assert expected_levels.items() <= controller.image.features.items()
