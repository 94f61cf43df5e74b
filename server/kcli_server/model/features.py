"""The features of a cluster, their levels, and the levels that each release of Kafka starts with.

`metadata.version` has a level for each change of the metadata; other features have only a few levels. A cluster is
formatted with a metadata.version, which determines the default levels of the other features.

Source: KIP-584, KIP-778 (metadata.version), KIP-1022 (defaults by release).
"""

from collections.abc import Mapping

from kcli_protocol.values import value_class

METADATA_VERSION = "metadata.version"
KRAFT_VERSION = "kraft.version"
TRANSACTION_VERSION = "transaction.version"
GROUP_VERSION = "group.version"
ELR_VERSION = "eligible.leader.replicas.version"
SHARE_VERSION = "share.version"
STREAMS_VERSION = "streams.version"

# The names of all levels of metadata.version. The last one is not released yet, so it cannot be used.
_NAMES = (
    *("3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1", "3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1"),
    *("3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0", "3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0"),
    *("4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0", "4.4-IV0", "4.4-IV1", "4.4-IV2", "4.5-IV0"),
)
OLDEST_METADATA_VERSION = 7
LEVELS: Mapping[str, int] = {name: level for level, name in enumerate(_NAMES, OLDEST_METADATA_VERSION)}
NAMES: Mapping[int, str] = {level: name for name, level in LEVELS.items()}
LATEST_METADATA_VERSION = LEVELS["4.4-IV2"]

# Levels that changed the format of metadata records. A downgrade below such a level would lose data.
_CHANGED = (
    *("3.3-IV3", "3.4-IV0", "3.5-IV2", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV2", "4.0-IV1", "4.3-IV0", "4.4-IV1"),
    "4.4-IV2",
)
CHANGED_METADATA = frozenset(LEVELS[name] for name in _CHANGED)

# The levels of metadata.version that introduced something this code depends on.
DIRECTORIES_SINCE = LEVELS["3.7-IV2"]
CONTROLLER_REGISTRATION_SINCE = LEVELS["3.7-IV0"]
TRANSACTIONS_SINCE = LEVELS["3.6-IV1"]
TOKENS_SINCE = LEVELS["3.6-IV2"]
CORDONED_SINCE = LEVELS["4.3-IV0"]
VERIFIED_CLAIMS_SINCE = LEVELS["4.4-IV0"]  # listeners must check the audience and issuer of signed tokens
ACL_RANGES_SINCE = LEVELS["4.4-IV1"]  # ACLs whose host is a range of addresses, such as 10.0.0.0/8
CONTROLLER_UNREGISTRATION_SINCE = LEVELS["4.4-IV2"]

# The level of share.version from which share groups write dead-letter records.
DEAD_LETTERS_SINCE = 2


@value_class
class Feature:
    """A versioned cluster feature other than metadata.version, such as group.version.

    since  for each level from 0: the first metadata.version that has it by default
    needs  for some levels: the levels that other features must already have
    """

    name: str
    since: tuple[int, ...]
    needs: Mapping[int, Mapping[str, int]]

    @property
    def highest(self) -> int:
        return len(self.since) - 1

    def default(self, metadata_version: int) -> int:
        """Return this feature's level in a new cluster with this metadata.version."""
        return max(level for level, since in enumerate(self.since) if since <= metadata_version)


def _feature(name: str, *since: str, needs: Mapping[int, Mapping[str, int]] = {}) -> Feature:
    return Feature(name, (OLDEST_METADATA_VERSION, *(LEVELS[name] for name in since)), needs)


# In the order in which Kafka's tools list them.
FEATURES: Mapping[str, Feature] = {
    feature.name: feature
    for feature in (
        _feature(KRAFT_VERSION, "3.9-IV0"),
        _feature(TRANSACTION_VERSION, "4.0-IV2", "4.0-IV2"),
        _feature(GROUP_VERSION, "4.0-IV0"),
        _feature(ELR_VERSION, "4.1-IV0", needs={1: {METADATA_VERSION: LEVELS["4.0-IV1"]}}),
        _feature(SHARE_VERSION, "4.2-IV0", "4.4-IV0"),
        _feature(STREAMS_VERSION, "4.2-IV1"),
    )
}

# The lowest and highest level of each feature that this node supports. A controller rejects brokers that do not support
# an enabled feature. Clients find out by the versions of APIs what share.version and streams.version enable.
SUPPORTED: Mapping[str, tuple[int, int]] = {
    METADATA_VERSION: (OLDEST_METADATA_VERSION, LATEST_METADATA_VERSION),
    **{name: (0, feature.highest) for name, feature in FEATURES.items()},
}


def metadata_version(text: str) -> int:
    """Return the metadata.version level of a version (`4.2-IV0`), or the last level of a release (`4.2`).

    Raises ValueError, with Kafka's message, if there is no such version.
    """
    if text in LEVELS:
        return LEVELS[text]
    of_release = [level for name, level in LEVELS.items() if name.startswith(f"{text}-IV")]
    if not of_release:
        raise ValueError(f"Unknown metadata.version '{text}'. Supported metadata.version are: {', '.join(LEVELS)}")
    return of_release[-1]


def defaults(metadata_version: int) -> dict[str, int]:
    """The level of each enabled feature in a new cluster, without kraft.version.

    The quorum stores kraft.version in separate control records, so it is not part of the metadata.
    """
    levels = {name: feature.default(metadata_version) for name, feature in FEATURES.items() if name != KRAFT_VERSION}
    return {METADATA_VERSION: metadata_version} | {name: level for name, level in sorted(levels.items()) if level}


def unsupported_level(levels: Mapping[str, int]) -> str | None:
    """Return a message with the required release if this node is too old for these feature levels, or else None."""
    for name in sorted(levels, key=lambda name: name != METADATA_VERSION):
        level, highest = levels[name], SUPPORTED.get(name, (0, 0))[1]
        if level <= highest:
            continue
        needed = f"a release of Apache Kafka after {_release(LATEST_METADATA_VERSION)}"
        level_text, supported = str(level), f"supports up to {highest}" if highest else "does not have that feature"
        if name == METADATA_VERSION:
            supported = f"supports up to {NAMES[highest]} ({highest})"
            if level in NAMES:
                level_text, needed = f"{NAMES[level]} ({level})", f"Apache Kafka {_release(level)} or later"
        return f"{name} is {level_text}, and this node {supported}. It needs {needed}, or a kcli that mirrors it."
    return None


def _release(metadata_version: int) -> str:
    return NAMES[metadata_version].partition("-")[0]
