"""The nodes of a cluster: the controller quorum, what their directories are formatted with, and local nodes."""

from collections.abc import Mapping
from typing import NamedTuple


class QuorumReplica(NamedTuple):
    """A voter or observer of the controller quorum. A timestamp that is unknown is -1."""

    id: int
    directory_id: str
    log_end_offset: int
    last_fetch_timestamp_ms: int
    last_caught_up_timestamp_ms: int


class QuorumNode(NamedTuple):
    """The addresses of a controller: a name, a host and a port for each listener."""

    id: int
    listeners: tuple[tuple[str, str, int], ...]


class Quorum(NamedTuple):
    leader: int
    leader_epoch: int
    high_watermark: int
    voters: tuple[QuorumReplica, ...]
    observers: tuple[QuorumReplica, ...]
    nodes: tuple[QuorumNode, ...]


class FeatureLevel(NamedTuple):
    """A feature at a level. `release` is the release name of a metadata.version, such as 4.4-IV2."""

    name: str
    level: int
    release: str | None = None


class FirstVoter(NamedTuple):
    """An initial voter of a new dynamic controller quorum."""

    id: int
    host: str
    port: int
    directory_id: str


class DirectoryMeta(NamedTuple):
    """The content of a log directory's meta.properties, with None for a key that the file does not contain."""

    cluster_id: str | None
    node_id: int | None
    directory_id: str | None
    version: int = 1


class ScramCredential(NamedTuple):
    """A user's SCRAM credential as brokers store it. The mechanism is 1 for SCRAM-SHA-256, and 2 for SCRAM-SHA-512."""

    user: str
    mechanism: int
    salt: bytes
    stored_key: bytes
    server_key: bytes
    iterations: int


class LogDir(NamedTuple):
    """The state of a log directory. Its kind is missing, file, empty (not formatted), formatted or broken.

    meta   the meta.properties of a formatted directory
    error  what is wrong with the meta.properties of a broken directory
    """

    path: str
    kind: str
    meta: DirectoryMeta | None = None
    error: str = ""


class LocalNode(NamedTuple):
    """A node of a local cluster. The port of a role that the node does not have is None.

    host           the address on which it listens; 0.0.0.0: all addresses of this machine
    advertised     the host name for clients, if it differs from `host`
    credentials    client configs to authenticate as the cluster itself; empty: no authentication is required
    registry_port  the port of the broker's schema registry; None: it serves no registry
    """

    id: int
    roles: tuple[str, ...]
    port: int | None
    controller_port: int | None
    host: str = "localhost"
    advertised: str | None = None
    credentials: Mapping[str, str] = {}
    registry_port: int | None = None
