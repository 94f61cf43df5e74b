"""Levels by release, as `kafka-features.sh version-mapping` of Apache Kafka 4.4.0 prints them."""

import pytest

from kcli_server.model import features
from kcli_server.model.features import FEATURES, LATEST_METADATA_VERSION, LEVELS, METADATA_VERSION, NAMES


def mapping(text: str) -> dict[str, int]:
    level = features.metadata_version(text)
    return {METADATA_VERSION: level} | {name: feature.default(level) for name, feature in FEATURES.items()}


@pytest.mark.parametrize(
    ("release", "levels"),
    [
        ("4.4", [33, 1, 2, 1, 1, 2, 1]),
        ("4.4-IV0", [31, 1, 2, 1, 1, 2, 1]),
        ("4.3", [30, 1, 2, 1, 1, 1, 1]),
        ("4.3-IV0", [30, 1, 2, 1, 1, 1, 1]),
        ("4.2", [29, 1, 2, 1, 1, 1, 1]),
        ("4.2-IV0", [28, 1, 2, 1, 1, 1, 0]),
        ("4.1", [27, 1, 2, 1, 1, 0, 0]),
        ("4.0", [25, 1, 2, 1, 0, 0, 0]),
        ("4.0-IV1", [23, 1, 0, 1, 0, 0, 0]),
        ("3.9", [21, 1, 0, 0, 0, 0, 0]),
        ("3.7-IV4", [19, 0, 0, 0, 0, 0, 0]),
        ("3.3", [7, 0, 0, 0, 0, 0, 0]),
    ],
)
def test_default_feature_levels_of_each_release_match_kafka(release: str, levels: list[int]) -> None:
    names = "metadata.version kraft.version transaction.version group.version eligible.leader.replicas.version "
    assert list(mapping(release).items()) == list(
        zip((names + "share.version streams.version").split(), levels, strict=True)
    )


def test_unknown_metadata_version_error_lists_the_supported_versions() -> None:
    with pytest.raises(ValueError, match=r"Unknown metadata.version '9.9'. Supported metadata.version are: 3.3-IV3, "):
        features.metadata_version("9.9")


def test_major_version_alone_is_an_unknown_metadata_version() -> None:
    with pytest.raises(ValueError, match=r"Unknown metadata\.version '4'"):
        features.metadata_version("4")


def test_metadata_versions_have_the_levels_7_to_34() -> None:
    assert list(LEVELS.values()) == list(range(7, 35))
    assert (NAMES[7], NAMES[33], LATEST_METADATA_VERSION) == ("3.3-IV3", "4.4-IV2", 33)


def test_defaults_exclude_disabled_features_and_kraft_version() -> None:
    assert list(features.defaults(25).items()) == [
        ("metadata.version", 25),
        ("group.version", 1),
        ("transaction.version", 2),
    ]


def test_this_server_supports_every_default_feature_level() -> None:
    """Kafka's controller rejects the registration of a broker that lacks one of them."""
    on = features.defaults(LATEST_METADATA_VERSION)
    assert {name: features.SUPPORTED[name][1] for name in on} == on
