"""Features and releases. Messages and results are those of StorageTool in Apache Kafka 4.4.0."""

import pytest

from kcli.client.model.nodes import FeatureLevel
from kcli.errors import Failure
from kcli.server_files import features


def started(
    release: str | None = None, *levels: str, unstable: bool = False, dynamic: bool = False
) -> tuple[FeatureLevel, ...]:
    requested = {name: int(level) for name, level in (text.split("=") for text in levels)}
    return features.new_cluster_levels(release, requested, unstable=unstable, dynamic_quorum=dynamic)


def test_release_version_maps_to_its_latest_metadata_version() -> None:
    assert started("3.9") == (FeatureLevel("metadata.version", 21, "3.9-IV0"),)
    assert started("4.0")[0] == FeatureLevel("metadata.version", 25, "4.0-IV3")


def test_explicit_feature_levels_override_defaults_and_zero_is_omitted() -> None:
    assert started("4.0", "group.version=0", "transaction.version=1")[1:] == (FeatureLevel("transaction.version", 1),)


def test_kraft_version_is_not_among_the_bootstrap_feature_levels() -> None:
    assert started(None, "kraft.version=1", dynamic=True) == started(dynamic=True)


def test_unstable_metadata_versions_are_accepted_when_enabled() -> None:
    assert started("4.5-IV0", unstable=True)[0].level == 34
    assert started(None, "metadata.version=34", unstable=True)[0].release == "4.5-IV0"


@pytest.mark.parametrize(
    ("release", "features", "dynamic", "words"),
    [
        ("4.5-IV0", "", False, "Unknown metadata.version '4.5-IV0'. Supported metadata.version are: 3.3-IV3, "),
        ("9.9", "", False, "Unknown metadata.version '9.9'."),
        ("4.0", "metadata.version=25", False, "Use --release-version instead of --feature metadata.version=X"),
        (None, "metadata.version=99", False, "No MetadataVersion with feature level 99. Valid feature "),
        (None, "metadata.version=34", False, "metadata.version 4.5-IV0 is not yet stable."),
        (None, "no.such=1", False, "Unsupported feature: no.such. Supported features are: eligible.leader"),
        (None, "kraft.version=0", True, "Cannot set kraft.version to 0 if controller.quorum.voters is empty"),
        (None, "kraft.version=1", False, "Cannot set kraft.version to 1 unless controller.quorum.voters is empty"),
        (None, "kraft.version=2", True, "No feature:kraft.version with feature level 2"),
        (None, "transaction.version=9", False, "No feature:transaction.version with feature level 9"),
        (
            "3.9",
            "eligible.leader.replicas.version=1",
            False,
            "eligible.leader.replicas.version could not be set to 1 because it depends on metadata.version level 23",
        ),
    ],
)  # fmt: skip
def test_unsupported_releases_and_feature_levels_are_rejected(
    release: str | None, features: str, dynamic: bool, words: str
) -> None:
    with pytest.raises(Failure) as rejected:
        started(release, *features.split(), dynamic=dynamic)
    assert rejected.value.message.startswith(words)


def test_error_lists_unstable_releases_only_where_they_are_allowed() -> None:
    with pytest.raises(Failure) as rejected:
        started("banana")
    assert rejected.value.message.endswith(", 4.4-IV2")
    with pytest.raises(Failure) as rejected:
        features.release_levels("banana")
    assert rejected.value.message.endswith(", 4.4-IV2, 4.5-IV0")
