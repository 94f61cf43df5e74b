"""A cluster on several hosts: its inventory, the state of its hosts, and the changes to make there."""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kcli.client.model.nodes import LocalNode

KCLI, KAFKA = "kcli", "kafka"
START, RESTART = "start", "restart"


class HostNode(NamedTuple):
    """A node on a host.

    node         its id, roles and ports, and its advertised host name
    properties   the path of its server.properties
    directories  its data directories
    log          the directory of its logs
    configs      the configs for its server.properties
    """

    node: LocalNode
    properties: str
    directories: tuple[str, ...]
    log: str
    configs: Mapping[str, str]


class Host(NamedTuple):
    """A host with one or more nodes. Only the first node can be a controller.

    ssh  the destination for ssh
    """

    name: str
    ssh: str
    members: tuple[HostNode, ...]

    @property
    def address(self) -> str:
        """The host name that other hosts and clients use."""
        return self.members[0].node.host

    @property
    def directories(self) -> tuple[str, ...]:
        return tuple(path for member in self.members for path in member.directories)

    @property
    def is_voter(self) -> bool:
        return self.members[0].node.controller_port is not None

    @property
    def brokers(self) -> tuple[int, ...]:
        """The ids of its nodes that are brokers."""
        return tuple(member.node.id for member in self.members if member.node.port is not None)


class HostsCluster(NamedTuple):
    """The cluster that an inventory file describes.

    directory    the directory on each host for the program, configs, logs and data
    pinned       whether each node is pinned to a dedicated CPU core
    dynamic      whether the metadata log lists the controllers; otherwise the configs do
    server       KCLI, or KAFKA for Apache Kafka's server
    program      KAFKA: a directory on the hosts, or a local archive. KCLI: a version on the hosts; None: this version
    environment  environment variables of each node
    user         the user who runs the nodes; None: the user who logs in by ssh
    """

    id: str
    directory: str
    pinned: bool
    dynamic: bool
    server: str
    program: str | None
    environment: Mapping[str, str]
    user: str | None
    hosts: tuple[Host, ...]

    @property
    def nodes(self) -> tuple[LocalNode, ...]:
        return tuple(member.node for host in self.hosts for member in host.members)

    @property
    def voters(self) -> tuple[Host, ...]:
        return tuple(host for host in self.hosts if host.is_voter)

    def path(self, *names: str) -> str:
        """Return the path of `names` below the cluster's installation directory, which is the same on every host."""
        return "/".join((self.directory.rstrip("/"), *names))


class DataDirectory(NamedTuple):
    """A data directory.

    holds       "missing", "nothing", "node" (there is a meta.properties: `meta`), "files" (without a meta.properties),
                or "file" (it is not a directory)
    partitions  the number of topic partitions in it
    metadata    whether it contains a metadata log
    """

    holds: str
    meta: Mapping[str, str] | None
    free_bytes: int
    total_bytes: int
    writable: bool
    partitions: int = 0
    metadata: bool = False


class NodeProcess(NamedTuple):
    """A running broker or controller process.

    `start_digest` is a hash of the version and configs it was started with.
    """

    pid: int
    uptime_ms: int
    start_digest: str


class OtherPython(NamedTuple):
    """The Python for which an installed program is compiled, if the host now prefers another one."""

    command: str  # such as python3.11
    path: str | None  # None: it is no longer installed


class HostState(NamedTuple):
    """The state of a host.

    ahead_ms            how far its clock is ahead of this machine's
    platform            the platform of its compiled packages, see `kcli.hosts.ssh.host_packages`
    free_bytes          on the disk of the cluster's `directory`
    files               path -> text; None: there is no such file
    modes               path -> permissions, as for chmod
    programs            the installed versions of the server
    other_pythons       program -> its Python, unless that is `interpreter`
    java                whether Java is installed
    has_user            whether the user who runs the nodes exists
    former_home         the cluster's `directory` when its nodes last started; None: they have never started
    former_directories  data directories that nodes have used, and that the inventory no longer lists
    names               other host -> its addresses, as this host resolves its name
    servers             the running nodes, by the paths of their server.properties
    has_keeper          whether the keeper runs, which restarts failed nodes
    """

    user: str
    root: bool
    systemd: bool
    python: str
    interpreter: str
    platform: str
    ahead_ms: int
    writable: bool
    free_bytes: int
    files: Mapping[str, str | None]
    modes: Mapping[str, int]
    programs: Collection[str]
    other_pythons: Mapping[str, OtherPython]
    java: bool
    has_user: bool
    directories: Mapping[str, DataDirectory]
    former_home: str | None
    former_directories: Mapping[str, DataDirectory]
    names: Mapping[str, Sequence[str]]
    servers: Mapping[str, NodeProcess]
    has_keeper: bool

    @property
    def uses_systemd(self) -> bool:
        """Whether the nodes are a systemd service."""
        return self.systemd and self.root

    def find_program(self, version: str) -> str | None:
        """Return the name of the installed server build that has this version or name, or None."""
        return next((name for name in sorted(self.programs) if name == version or name.startswith(f"{version}-")), None)

    def interpreter_for(self, program: str) -> str:
        """Return the Python that runs a program. One that is installed keeps the Python that it is compiled for."""
        python = self.other_pythons.get(program)
        if python is None:
            return self.interpreter
        return python.path or python.command


class HostFindings(NamedTuple):
    """The problems of a host. Problems in `wrong` prevent changes to the cluster; `notes` do not."""

    wrong: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


class HostChange(NamedTuple):
    """The changes that a host needs. They can be repeated after an interruption.

    program   the required version of the server
    former    the current version; None: none is installed
    install   whether to copy the program
    write     files to write: path -> text, mode
    configs   path of a server.properties -> config -> old value, new value; None: not set
    format    data directories to format
    serve     for each node to start or restart: START or RESTART
    """

    program: str
    former: str | None
    install: bool
    write: Mapping[str, tuple[str, int]]
    configs: Mapping[str, Mapping[str, tuple[str | None, str | None]]]
    format: tuple[str, ...]
    serve: tuple[str, ...]

    def __bool__(self) -> bool:
        return self.install or bool(self.write or self.format or self.serve)


class VoterChanges(NamedTuple):
    """Nodes that become controllers, and controllers that become normal nodes.

    replaced  controllers with a new disk: the voter with their old directory id has to be removed first
    """

    joining: tuple[int, ...] = ()
    leaving: tuple[int, ...] = ()
    replaced: tuple[int, ...] = ()


class UnknownBroker(NamedTuple):
    """A broker that is not listed in the inventory.

    address     None: it is not alive
    partitions  the number of partitions with a replica there
    """

    id: int
    address: str | None
    partitions: int
