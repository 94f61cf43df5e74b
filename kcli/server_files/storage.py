"""The files that make a log directory part of a cluster: the node's configuration, meta.properties, checkpoints.

Source: KIP-631, KIP-630 (checkpoints), KIP-853 (the checkpoint with the first voters), KIP-858 (directory ids).
"""

import os
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kcli.client.connection import properties
from kcli.client.model.nodes import DirectoryMeta, FeatureLevel, FirstVoter, ScramCredential
from kcli.errors import Failure, hide_provided_values
from kcli_protocol.ids import METADATA_TOPIC, DirectoryId, uuid_of, uuid_text
from kcli_protocol.properties import parse_to_dict as parsed_text
from kcli_protocol.records import control
from kcli_server import config as node_config
from kcli_server.log import meta_properties
from kcli_server.log.meta_properties import MetaProperties, UnusableDirectory
from kcli_server.metadata.metadata_records import FeatureLevelRecord, Record, UserScramCredentialRecord
from kcli_server.model.features import METADATA_VERSION
from kcli_server.ports import Disk
from kcli_server.quorum import metadata_snapshots

KRAFT_VERSIONS = control.SupportedVersions(0, 1)
UNSTABLE = "unstable.feature.versions.enable"
FIRST_CHECKPOINT = os.path.join(f"{METADATA_TOPIC}-0", metadata_snapshots.FIRST.file_name)


class Endpoint(NamedTuple):
    name: str
    host: str
    port: int


class FirstMetadata(NamedTuple):
    """The bootstrap metadata that formatting writes into a controller's first metadata snapshot.

    kraft_version  1 for a dynamic quorum
    voters         the initial voters of a dynamic quorum; empty if other controllers create the quorum
    listener       the name of the voters' listener
    """

    levels: Sequence[FeatureLevel]
    credentials: Sequence[ScramCredential] = ()
    kraft_version: int = 0
    voters: Sequence[FirstVoter] = ()
    listener: str = ""


class FormattedNode(NamedTuple):
    """The node configs that formatting needs. `directories` is sorted, and includes the metadata log directory.

    controllers  the node's controller listeners with their advertised addresses; empty if it is not a controller
    static       whether the quorum is static, that is, controller.quorum.voters is set
    unstable     whether unstable feature versions are allowed
    notices      a message for each config of --config that has no effect on kcli's server
    """

    id: int
    directories: tuple[str, ...]
    metadata_directory: str
    is_controller: bool
    static: bool
    controller_listener: str
    controllers: tuple[Endpoint, ...]
    unstable: bool
    notices: tuple[str, ...]


def read_node(path: str) -> FormattedNode:
    """Read a node's server.properties.

    Raises ConfigurationError, Failure: it cannot be read, or has an invalid value.
    """
    return parse_node(properties.read(path), path)


def parse_node(text: str | bytes, path: str, extra: Mapping[str, str] | None = None) -> FormattedNode:
    """Parse the text of a server.properties, overridden by `extra` (--config); `path` is for error messages.

    Raises Failure.
    """
    try:
        config = node_config.load(text, path, extra, properties.provider_sources(), override_option="--config")
    except node_config.ConfigError as error:
        raise Failure(hide_provided_values(str(error))) from error
    # The address of a controller is the advertised one, or else that of its listener.
    reachable = {listener.name: listener for listener in (*config.listeners, *config.advertised_listeners)}
    controllers = [reachable[name] for name in config.controller_listener_names if name in reachable]
    return FormattedNode(
        id=int(config.node_id),
        directories=tuple(sorted({*config.log_dirs, config.metadata_log_dir})),
        metadata_directory=config.metadata_log_dir,
        is_controller=config.is_controller,
        static=bool(config.voters),
        controller_listener=next(iter(config.controller_listener_names), ""),
        controllers=tuple(
            Endpoint(listener.name, listener.host or "localhost", listener.port) for listener in controllers
        ),
        unstable=parsed_text(text).get(UNSTABLE, "").strip().lower() == "true",
        notices=tuple(notice for notice in config.notices if notice.startswith("--config ")),
    )


def first_listener(path: str, overrides: Mapping[str, str]) -> Endpoint:
    """Return a server's first client listener as reachable from this machine. The Endpoint's `name` is its protocol.

    Raises ConfigurationError, Failure.
    """
    config = load_config(properties.read(path), path, overrides)
    first = next(
        (listener for listener in config.listeners if listener.name not in config.controller_listener_names),
        config.listeners[0],
    )
    host = first.host if first.host not in ("", "0.0.0.0", "::") else "localhost"
    return Endpoint(first.protocol, host, first.port)


def load_config(text: bytes, path: str, overrides: Mapping[str, str]) -> node_config.NodeConfig:
    """All configs of a node, from the text of its server.properties. Raises Failure."""
    try:
        return node_config.load(text, path, overrides, properties.provider_sources())
    except node_config.ConfigError as error:
        raise Failure(hide_provided_values(str(error))) from error


def read_meta(directory: str) -> DirectoryMeta | None:
    """Read a directory's meta.properties; None if it has none.

    raises  OSError: it cannot be read, e.g. because the directory is a file
            Failure: it has an invalid value
    """
    path = os.path.join(directory, meta_properties.FILE)
    try:
        with open(path, "rb") as file:
            text = file.read()
    except FileNotFoundError:
        return None
    try:
        meta = meta_properties.parse(text, path)
    except UnusableDirectory as error:
        raise Failure(str(error.__cause__ or error)) from error
    directory_id = None if meta.directory_id is None else uuid_text(meta.directory_id)
    return DirectoryMeta(meta.cluster_id, meta.node_id, directory_id, meta.version)


def write_directory(directory: str, meta: DirectoryMeta, first: FirstMetadata | None, now_ms: int) -> None:
    """Format a directory. meta.properties is written last, since it marks the directory as complete.

    first  the bootstrap metadata, if this is a controller's metadata log directory
    Raises OSError.
    """
    if first:
        disk, path = _disk(), os.path.join(os.path.abspath(directory), FIRST_CHECKPOINT)
        disk.make_dirs(os.path.dirname(path))
        disk.replace(path, _first_checkpoint(first, now_ms))
    write_meta(directory, meta, now_ms)


def write_meta(directory: str, meta: DirectoryMeta, now_ms: int) -> None:
    """Write meta.properties, and create the directory if necessary. Raises OSError."""
    disk, directory = _disk(), os.path.abspath(directory)
    disk.make_dirs(directory)
    assert meta.directory_id
    properties = MetaProperties(meta.cluster_id, meta.node_id, DirectoryId(uuid_of(meta.directory_id)), meta.version)
    text = meta_properties.format(properties, now_ms)
    disk.replace(os.path.join(directory, meta_properties.FILE), text.encode())


def _disk() -> Disk:
    from kcli_server.log.os_disk import OsDisk  # needs POSIX, which reading these files does not

    return OsDisk()


def _first_checkpoint(first: FirstMetadata, now_ms: int) -> bytes:
    """Return the bytes of the initial snapshot file of a new KRaft metadata log."""
    controls: list[control.Control] = [control.KRaftVersion(first.kraft_version)] if first.kraft_version else []
    if first.voters:
        controls.append(_voters(first.listener, first.voters))
    records = (*_features(first.levels), *_credentials(first.credentials))
    level = next(feature.level for feature in first.levels if feature.name == METADATA_VERSION)
    return metadata_snapshots.file_bytes(records, controls, level, epoch=0, last_timestamp_ms=now_ms, now_ms=now_ms)


def _features(levels: Sequence[FeatureLevel]) -> Sequence[Record]:
    return [FeatureLevelRecord(level.name, level.level) for level in levels]


def _credentials(credentials: Sequence[ScramCredential]) -> Sequence[Record]:
    return [UserScramCredentialRecord(*credential) for credential in credentials]


def _voters(listener: str, voters: Sequence[FirstVoter]) -> control.Voters:
    return control.Voters(
        tuple(
            control.Voter(
                voter.id,
                uuid_of(voter.directory_id),
                (control.VoterEndpoint(listener, voter.host, voter.port),),
                KRAFT_VERSIONS,
            )
            for voter in voters
        )
    )
