"""Parse the features that `kcli features` changes. Source: FeatureCommand of Apache Kafka."""

import re
from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model.nodes import FeatureLevel
from kcli.errors import Failure

METADATA_VERSION = "metadata.version"
# A node of these releases supports at least this metadata.version. Nodes of 4.3 can be configured to support 4.4-IV0.
FIRST_LEVEL_OF_3_9 = 21  # 3.9-IV0
FIRST_LEVEL_OF_4_3 = 30  # 4.3-IV0
FIRST_LEVEL_OF_4_4 = 32  # 4.4-IV1
SHORT = 1 << 15


def parse_level(text: str) -> tuple[str, int]:
    """Parse `feature=level`. Raises Failure with Kafka's message."""
    name, equals, number = (part.strip() for part in text.partition("="))
    if not equals:
        raise Failure(f"Can't parse feature=level string {text}: equals sign not found.")
    if not re.fullmatch(r"[+-]?[0-9]{1,9}", number) or not -SHORT <= int(number) < SHORT:
        raise Failure(f"Can't parse feature=level string {text}: unable to parse {number} as a short.")
    return name, int(number)


def requested_levels(action: str, pairs: Iterable[tuple[str, int]]) -> dict[str, int]:
    """Return the levels to set, by feature. Raises Failure if there are none, or if a feature is specified twice."""
    levels: dict[str, int] = {}
    for name, level in pairs:
        if name in levels:
            raise Failure(f"Feature {name} was specified more than once.")
        levels[name] = level
    if not levels:
        raise Failure(f"You must specify at least one feature to {action}")
    if "" in levels:
        raise Failure("Provided feature can not be empty.")
    return dict(sorted(levels.items()))


def release_levels(levels: Sequence[FeatureLevel], *, upgrade: bool) -> list[tuple[str, int]]:
    """Return the feature levels to set for a release. An upgrade omits level 0, so it turns no feature off."""
    return [(feature.name, feature.level) for feature in levels if feature.level or not upgrade]


def reverse_modes(previous: Mapping[str, int], current: Mapping[str, int]) -> dict[str, str]:
    """Return for each feature whether an upgrade or a downgrade restores its previous level.

    Level 0 needs a downgrade.
    """
    return {
        name: "downgrade" if level == 0 or level < current.get(name, 0) else "upgrade"
        for name, level in previous.items()
    }
