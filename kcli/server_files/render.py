"""The output of kafka-storage.sh about log directories and features, and data for --output json."""

from collections.abc import Iterable, Mapping, Sequence

from kcli.client.model.nodes import DirectoryMeta, FeatureLevel, LogDir, ScramCredential

METADATA_VERSION = "metadata.version"


def bootstrap(levels: Sequence[FeatureLevel], credentials: Sequence[ScramCredential]) -> str:
    """Format the "Bootstrap metadata" line: a new cluster's first records, as Java's toString prints them."""
    records = [f"FeatureLevelRecord(name='{feature.name}', featureLevel={feature.level})" for feature in levels]
    records += map(_credential, credentials)
    versioned = ", ".join(f"ApiMessageAndVersion({record} at version 0)" for record in records)
    metadata_version = next(feature.level for feature in levels if feature.name == METADATA_VERSION)
    return (
        f"Bootstrap metadata: BootstrapMetadata(records=[{versioned}], metadataVersionLevel={metadata_version}, "
        "source=format command)\n"
    )


def _credential(credential: ScramCredential) -> str:
    salt, stored_key, server_key = (
        str([byte - 256 if byte > 127 else byte for byte in data])  # Java's bytes are signed
        for data in (credential.salt, credential.stored_key, credential.server_key)
    )
    return (
        f"UserScramCredentialRecord(name='{credential.user}', mechanism={credential.mechanism}, salt={salt}, "
        f"storedKey={stored_key}, serverKey={server_key}, iterations={credential.iterations})"
    )


def formatting(kind: str, directory: str, release: str) -> str:
    return f"Formatting {kind} {directory} with {METADATA_VERSION} {release}.\n"


def formatted_data(
    directories: Sequence[tuple[str, str, str]],
    unreadable: Sequence[str],
    cluster_id: str,
    levels: Sequence[FeatureLevel],
) -> object:
    """Return the result of formatting as JSON data. Each item of `directories` is (path, kind, directory id)."""
    return {
        "clusterId": cluster_id,
        "features": {feature.name: feature.level for feature in levels},
        "formatted": [{"directory": path, "kind": kind, "directoryId": id_} for path, kind, id_ in directories],
        "unreadable": list(unreadable),
    }


def info(directories: Sequence[LogDir], problems: Sequence[str]) -> str:
    """The output of `info`: the existing directories, the metadata of the first formatted one, and the problems."""
    if not directories:
        return "No directories specified.\n"
    existing = [directory.path for directory in directories if directory.kind not in ("missing", "file")]
    parts = [_list("Found log directory", "Found log directories", existing)]
    meta = _first_meta(directories)
    if meta:
        properties = ", ".join(f"{name}={value}" for name, value in _properties(meta).items() if value is not None)
        parts.append(f"Found metadata: {{{properties}}}\n\n")
    parts.append(_list("Found problem", "Found problems", problems))
    return "".join(parts)


def info_data(directories: Sequence[LogDir], problems: Sequence[str]) -> object:
    meta = _first_meta(directories)
    return {
        "directories": [
            {
                "directory": directory.path,
                "state": directory.kind,
                "directoryId": directory.meta.directory_id if directory.meta else None,
            }
            for directory in directories
        ],
        "metadata": {
            "clusterId": meta.cluster_id,
            "nodeId": meta.node_id,
            "directoryId": meta.directory_id,
            "version": meta.version,
        }
        if meta
        else None,
        "problems": list(problems),
    }


def feature_levels(levels: Iterable[FeatureLevel]) -> str:
    return "".join(f"{_level(feature)}\n" for feature in levels)


def levels_data(levels: Iterable[FeatureLevel]) -> list[object]:
    return [{"feature": feature.name, "level": feature.level, "release": feature.release} for feature in levels]


def dependencies(feature: FeatureLevel, required: Sequence[FeatureLevel]) -> str:
    if not required:
        return f"{_level(feature)} has no dependencies.\n"
    return f"{_level(feature)} requires:\n" + "".join(f"    {_level(dependency)}\n" for dependency in required)


def _level(feature: FeatureLevel) -> str:
    return f"{feature.name}={feature.level}" + (f" ({feature.release})" if feature.release else "")


def _list(singular: str, plural: str, lines: Sequence[str]) -> str:
    if not lines:
        return ""
    return f"{plural if lines[1:] else singular}:\n" + "".join(f"  {line}\n" for line in lines) + "\n"


def _first_meta(directories: Iterable[LogDir]) -> DirectoryMeta | None:
    return next((directory.meta for directory in directories if directory.meta), None)


def _properties(meta: DirectoryMeta) -> Mapping[str, object]:
    """The content of meta.properties, sorted by name."""
    properties = {
        "cluster.id": meta.cluster_id,
        "directory.id": meta.directory_id,
        "node.id" if meta.version else "broker.id": meta.node_id,
        "version": meta.version,
    }
    return dict(sorted(properties.items()))
