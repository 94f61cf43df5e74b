"""Feature levels and releases for `kcli storage`, from the server's table of features. Errors have Kafka's messages."""

from collections.abc import Mapping

from kcli.client.model.nodes import FeatureLevel
from kcli.errors import Failure
from kcli_server.model import features as table
from kcli_server.model.features import FEATURES, KRAFT_VERSION, LATEST_METADATA_VERSION, LEVELS, METADATA_VERSION, NAMES

LATEST = NAMES[LATEST_METADATA_VERSION]
SCRAM_SINCE = LEVELS["3.5-IV2"]


def release_levels(version: str | None) -> tuple[FeatureLevel, ...]:
    """The feature levels of a new cluster of this release. Raises Failure: there is no such release."""
    version = LATEST if version is None else version
    level = _level_of(version, with_unstable=True)
    return (
        FeatureLevel(METADATA_VERSION, level, version),
        *(FeatureLevel(name, feature.default(level)) for name, feature in FEATURES.items()),
    )


def release_name(level: int) -> str | None:
    """The release name of a level of metadata.version; None if there is none."""
    return NAMES.get(level)


def first_release(name: str, level: int) -> str | None:
    """The first release whose new clusters have this level of a feature, such as 4.4; None if kcli knows none."""
    for metadata_level in range(min(NAMES), LATEST_METADATA_VERSION + 1):
        if (table.defaults(metadata_level) | {METADATA_VERSION: metadata_level}).get(name, 0) >= level:
            return NAMES[metadata_level].partition("-")[0]
    return None


class UnsupportedLevel(Failure):
    """A known feature does not have the requested level."""


def dependencies(name: str, level: int) -> tuple[FeatureLevel, tuple[FeatureLevel, ...]]:
    """Return this feature level, and the levels of other features that it requires.

    Raises Failure if the feature or level does not exist.
    """
    if name == METADATA_VERSION:
        if level not in NAMES:
            raise Failure(f"Unknown metadata.version {level}")
        return FeatureLevel(name, level, NAMES[level]), ()
    if name not in FEATURES:
        raise Failure(f"Unknown feature: {name}")
    if not 0 <= level <= FEATURES[name].highest:
        raise UnsupportedLevel(f"Feature level {level} is not supported for feature {name}")
    needs = FEATURES[name].needs.get(level, {})
    return FeatureLevel(name, level), tuple(FeatureLevel(*needed, _release(*needed)) for needed in needs.items())


def new_cluster_levels(
    release: str | None, requested: Mapping[str, int], *, unstable: bool, dynamic_quorum: bool
) -> tuple[FeatureLevel, ...]:
    """The feature levels of a new cluster: metadata.version first, then the others by name, if above 0.

    release         by default the metadata.version in `requested`, or else the latest
    unstable        whether unfinished releases are allowed
    dynamic_quorum  whether kraft.version is 1
    Raises Failure: levels that do not exist, or depend on others.
    """
    level = _metadata_level(release, requested, unstable=unstable)
    other_levels = {name: level_number for name, level_number in requested.items() if name != METADATA_VERSION}
    for name in other_levels:
        if name not in FEATURES:
            supported = ", ".join(sorted(FEATURES))
            raise Failure(f"Unsupported feature: {name}. Supported features are: {supported}")
    _check_kraft_version(other_levels.get(KRAFT_VERSION), dynamic_quorum)
    levels = table.defaults(level) | other_levels
    for name in other_levels:
        _check(name, levels)
    levels = {
        name: level_number
        for name, level_number in levels.items()
        if level_number and name not in (KRAFT_VERSION, METADATA_VERSION)
    }
    return (
        FeatureLevel(METADATA_VERSION, level, NAMES[level]),
        *(FeatureLevel(*level_number) for level_number in sorted(levels.items())),
    )


def _metadata_level(release: str | None, requested: Mapping[str, int], *, unstable: bool) -> int:
    if METADATA_VERSION not in requested:
        return _level_of(release, with_unstable=unstable) if release else LATEST_METADATA_VERSION
    if release:
        raise Failure("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.")
    level = requested[METADATA_VERSION]
    if level not in NAMES:
        valid = f"Valid feature levels are from {min(NAMES)} to {max(NAMES)}."
        raise Failure(f"No MetadataVersion with feature level {level}. {valid}")
    if level > LATEST_METADATA_VERSION and not unstable:
        raise Failure(f"metadata.version {NAMES[level]} is not yet stable.")
    return level


def _level_of(release: str, *, with_unstable: bool) -> int:
    """Return the metadata.version level of a Kafka release; 4.3.1 counts as 4.3.

    An unstable release must be specified by its full name, such as 4.5-IV0.
    """
    releases = [name for name, level in LEVELS.items() if with_unstable or level <= LATEST_METADATA_VERSION]
    short_name = ".".join(release.split(".")[:2])
    try:
        level = table.metadata_version(short_name)
    except ValueError:
        level = None
    if (
        level is None
        or NAMES[level] not in releases
        or (level > LATEST_METADATA_VERSION and short_name not in releases)
    ):
        advice = "Use a version such as 4.4 or 4.4-IV2."
        raise Failure(
            f"Unknown metadata.version '{release}'. Supported metadata.version are: {', '.join(releases)}", advice
        )
    return level


def _check_kraft_version(level: int | None, dynamic_quorum: bool) -> None:
    if level is None:
        return
    if level == 0 and dynamic_quorum:
        raise Failure(
            "Cannot set kraft.version to 0 if controller.quorum.voters is empty and one of the flags --standalone, "
            "--initial-controllers, or --no-initial-controllers is used. For dynamic controllers support, try removing "
            "the --feature flag for kraft.version."
        )
    if level > 0 and not dynamic_quorum:
        raise Failure(
            f"Cannot set kraft.version to {level} unless controller.quorum.voters is empty and one of the flags "
            "--standalone, --initial-controllers, or --no-initial-controllers is used. For dynamic controllers "
            "support, try using one of --standalone, --initial-controllers, or --no-initial-controllers and removing "
            "controller.quorum.voters."
        )


def _check(name: str, levels: Mapping[str, int]) -> None:
    level, feature = levels[name], FEATURES[name]
    if not 0 <= level <= feature.highest:
        raise Failure(f"No feature:{name} with feature level {level}")
    for needed, at_least in feature.needs.get(level, {}).items():
        if levels.get(needed, 0) < at_least:
            raise Failure(f"{name} could not be set to {level} because it depends on {needed} level {at_least}")


def _release(name: str, level: int) -> str | None:
    return NAMES[level] if name == METADATA_VERSION else None
