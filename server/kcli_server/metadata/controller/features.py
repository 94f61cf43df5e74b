"""UpdateFeatures: the levels of features.

All updates of a request are made, or none. A level must be supported by this controller and by every registered node,
and all voters must be registered. The metadata.version can only be lowered if no record would be lost.

Source: KIP-584, KIP-778, KIP-1022; the error messages are Kafka's.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from enum import IntEnum
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NodeId
from kcli_protocol.messages.update_features import FeatureUpdateKey, UpdateFeaturesRequest, UpdateFeaturesResponse
from kcli_server.metadata.configs_lookup import StaticConfigs, broker_configs
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ConfigRecord, FeatureLevelRecord, FeatureRange, Record
from kcli_server.model.configs.definition import ResourceType, text_of
from kcli_server.model.features import (
    CHANGED_METADATA,
    CONTROLLER_REGISTRATION_SINCE,
    ELR_VERSION,
    FEATURES,
    KRAFT_VERSION,
    METADATA_VERSION,
    SUPPORTED,
)

MIN_INSYNC = "min.insync.replicas"


class Upgrade(IntEnum):
    UNKNOWN = 0
    UPGRADE = 1
    SAFE_DOWNGRADE = 2
    UNSAFE_DOWNGRADE = 3


class QuorumVersions(NamedTuple):
    """The kraft.version, which the quorum stores in its own records.

    rejection  returns Kafka's error message if the version cannot be raised to a level, else None
    voters   the controllers that may become active, and so must support all levels
    """

    kraft_version: int
    rejection: Callable[[int], str | None]
    voters: frozenset[NodeId] = frozenset()


def update_features(
    image: Image, static: StaticConfigs, request: UpdateFeaturesRequest, *, node_id: NodeId, quorum: QuorumVersions
) -> ControllerResult[UpdateFeaturesResponse]:
    """Handle UpdateFeatures. If any update is invalid, all fail with INVALID_UPDATE_VERSION.

    node_id  this controller's id, for error messages
    quorum   the current kraft.version and voters; the caller upgrades kraft.version (see `raised_kraft_version`)
    """
    levels = {**image.features, KRAFT_VERSION: quorum.kraft_version}
    new_levels = {update.feature: update.max_version_level for update in request.feature_updates}
    records: list[Record] = []
    try:
        for update in request.feature_updates:
            feature, level = update.feature, update.max_version_level
            unsupported = next(_unsupported_by(image, feature, level, node_id, quorum.voters), None)
            _check_update(update, levels, new_levels, unsupported)
            if feature == KRAFT_VERSION and level > quorum.kraft_version:
                if rejection := quorum.rejection(level):
                    raise Rejected(ErrorCode.INVALID_UPDATE_VERSION, rejection)
            elif level != levels.get(feature, 0):
                records.append(FeatureLevelRecord(feature, level))
    except Rejected as error:
        message = f"The update failed for all features since the following feature had an error: {error.message}"
        return ControllerResult((), UpdateFeaturesResponse(error_code=error.code, error_message=message))
    if new_levels.get(ELR_VERSION) and not image.feature(ELR_VERSION):
        records += _unify_min_insync(image, static)
    return ControllerResult(() if request.validate_only else tuple(records), UpdateFeaturesResponse(error_message=None))


def _check_update(
    update: FeatureUpdateKey, levels: Mapping[str, int], new_levels: Mapping[str, int], unsupported: str | None
) -> None:
    """Check that a feature can get the requested level.

    `unsupported` is the error message if a node does not support it. Raises Rejected(INVALID_UPDATE_VERSION).
    """
    upgrade = Upgrade.SAFE_DOWNGRADE if update.allow_downgrade else update.upgrade_type
    feature, level = update.feature, update.max_version_level
    current = levels.get(feature, 0)
    error = None
    if upgrade not in (Upgrade.UPGRADE, Upgrade.SAFE_DOWNGRADE, Upgrade.UNSAFE_DOWNGRADE):
        error = "The controller does not support the given upgrade type."
    elif level < 0:
        error = "A feature version cannot be less than 0."
    elif unsupported:
        error = unsupported
    elif level < current and upgrade == Upgrade.UPGRADE:
        error = (
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe "
            "downgrade."
        )
    elif level > current and upgrade != Upgrade.UPGRADE:
        error = "Can't downgrade to a newer version."
    elif feature == KRAFT_VERSION and level < current:
        error = "Can't downgrade the version of this feature."
    elif feature not in SUPPORTED:
        error = f"Feature {feature} not found."
    elif feature == METADATA_VERSION and level < current:
        _check_metadata_downgrade(current, level, is_unsafe=upgrade == Upgrade.UNSAFE_DOWNGRADE)
    else:
        error = _missing_dependency(feature, level, {**levels, **new_levels})
    if error:
        raise Rejected(
            ErrorCode.INVALID_UPDATE_VERSION, f"Invalid update version {level} for feature {feature}. {error}"
        )


def raised_kraft_version(
    request: UpdateFeaturesRequest, response: UpdateFeaturesResponse, quorum: QuorumVersions
) -> int | None:
    """Return the kraft.version to which a successful UpdateFeatures request upgrades the quorum.

    Return None if the version is unchanged.
    """
    if response.error_code or request.validate_only:
        return None
    levels = (update.max_version_level for update in request.feature_updates if update.feature == KRAFT_VERSION)
    return next((level for level in levels if level > quorum.kraft_version), None)


def _unsupported_by(
    image: Image, feature: str, level: int, node_id: NodeId, voters: frozenset[NodeId]
) -> Iterator[str]:
    """Yield an error message for each node that does not support this level or has not registered its levels."""
    yield from _range_error(f"Local controller {node_id}", SUPPORTED.get(feature), level)
    for broker in image.brokers.values():
        yield from _range_error(f"Broker {broker.broker_id}", _supported_range(broker.features, feature), level)
    if image.metadata_version >= CONTROLLER_REGISTRATION_SINCE:
        for controller in image.controllers.values():
            if controller.controller_id != node_id:
                levels = _supported_range(controller.features, feature)
                yield from _range_error(f"Controller {controller.controller_id}", levels, level)
        for voter in sorted(voters - image.controllers.keys() - {node_id}):
            yield f"controller {voter} has not registered, and may not support this feature"


def _supported_range(features: Iterable[FeatureRange], name: str) -> tuple[int, int] | None:
    return next(
        (
            (feature.min_supported_version, feature.max_supported_version)
            for feature in features
            if feature.name == name
        ),
        None,
    )


def _range_error(node: str, levels: tuple[int, int] | None, level: int) -> Iterator[str]:
    if levels is None:
        if level:  # every node supports that a feature is disabled
            yield f"{node} does not support this feature."
    elif not levels[0] <= level <= levels[1]:
        yield f"{node} only supports versions {levels[0]}-{levels[1]}"


def _check_metadata_downgrade(current: int, level: int, *, is_unsafe: bool) -> None:
    """Check that a metadata.version downgrade crosses no level that changed the metadata format.

    Raises Rejected(INVALID_UPDATE_VERSION).
    """
    if not any(version in CHANGED_METADATA for version in range(level + 1, current + 1)):
        return
    reason = (
        "Unsafe metadata downgrade is not supported in this version."
        if is_unsafe
        else "Refusing to perform the requested downgrade because it might delete metadata information."
    )
    raise Rejected(
        ErrorCode.INVALID_UPDATE_VERSION, f"Unsupported metadata.version downgrade from {current} to {level}. {reason}"
    )


def _missing_dependency(feature: str, level: int, levels: Mapping[str, int]) -> str | None:
    """Return an error message if this feature level requires a higher level of another feature, else None."""
    dependencies = FEATURES[feature].needs.get(level, {}) if feature in FEATURES else {}
    for dependency, min_level in dependencies.items():
        if levels.get(dependency, 0) < min_level:
            return f"{feature} could not be set to {level} because it depends on {dependency} level {min_level}"
    return None


def _unify_min_insync(image: Image, static: StaticConfigs) -> Iterator[Record]:
    """Yield the records that give all brokers the same min.insync.replicas, as eligible leader replicas require."""
    if MIN_INSYNC not in image.config(ResourceType.BROKER, ""):
        yield ConfigRecord(
            ResourceType.BROKER, "", MIN_INSYNC, text_of(broker_configs(image, static).value(MIN_INSYNC))
        )
    for resource, values in image.configs.items():
        if resource.type == ResourceType.BROKER and resource.name and MIN_INSYNC in values:
            yield ConfigRecord(ResourceType.BROKER, resource.name, MIN_INSYNC, None)
