"""The files that kcli writes on each host, and the commands that it runs there."""

import hashlib
import json
import shlex
from collections.abc import Mapping

from kcli.hosts.model import KAFKA, Host, HostNode, HostsCluster
from kcli.hosts.plan import voters
from kcli_protocol.properties import format_properties

LAUNCHER, KEEPER, NODES, PROGRAM = "kcli", "keeper.py", "nodes.json", "program"
NEW_MIN_ISR = "new-min-isr"  # not empty while a changed min.insync.replicas still has to reach the dynamic default
UNIT = "kcli-kafka.service"
UNIT_PATH = f"/etc/systemd/system/{UNIT}"
PRIVATE, READABLE, EXECUTABLE = 0o600, 0o644, 0o755  # configs and `environment` may contain passwords
START_DIGEST = "KCLI_HOSTS"  # a variable in the environment of a server


def files(
    cluster: HostsCluster, host: Host, program: str, *, python: str, keeper: str, systemd: bool
) -> dict[str, tuple[str, int]]:
    """Return the content and mode of each file that kcli writes on a host, by path.

    program  the name of the program's directory, which contains its version; or its path, if kcli has not copied it
    python   the interpreter on the host
    keeper   the source code of kcli.hosts.ssh.keeper
    """
    contents = {member.properties: (format_properties(member.configs), PRIVATE) for member in host.members}
    if cluster.server != KAFKA:
        contents[_kcli(cluster)] = (_launcher(cluster, program, python), EXECUTABLE)
    contents[cluster.path(KEEPER)] = (keeper, READABLE)
    contents[cluster.path(NODES)] = (_nodes(cluster, host, program), PRIVATE)
    if systemd:
        contents[UNIT_PATH] = (_unit(cluster, host, python), READABLE)
    return contents


def start_digest(cluster: HostsCluster, member: HostNode, program: str) -> str:
    """Return a hash of a server's version, configs, user and environment, to detect later that it needs a restart."""
    parts = [program, cluster.pinned, cluster.user, {**cluster.environment}, format_properties(member.configs)]
    return hashlib.sha256(json.dumps(parts).encode()).hexdigest()[:12]


def program_directory(cluster: HostsCluster, program: str) -> str:
    return program if program.startswith("/") else cluster.path(PROGRAM, program)


def start_script(cluster: HostsCluster, program: str) -> str:
    """The script that starts a server of Apache Kafka."""
    return f"{program_directory(cluster, program)}/bin/kafka-server-start.sh"


def format_command(cluster: HostsCluster, member: HostNode, program: str, first_voters: Mapping[int, str]) -> list[str]:
    """The command that formats the directories of a node that are not formatted yet.

    first_voters  the result of `voters.first_voters`
    """
    tool = (
        [f"{program_directory(cluster, program)}/bin/kafka-storage.sh"]
        if cluster.server == KAFKA
        else [_kcli(cluster), "storage"]
    )
    command = [*tool, "format", "--ignore-formatted", "-t", cluster.id, "-c", member.properties]
    if not cluster.dynamic:
        return command
    if member.node.id in first_voters:
        return [*command, "--initial-controllers", voters.initial_controllers(cluster, first_voters)]
    return [*command, "--no-initial-controllers"]


def version_mapping_command(cluster: HostsCluster, program: str, python: str) -> list[str]:
    """The command that prints the features of a program, one per line: metadata.version=33 (4.4-IV2)"""
    if cluster.server == KAFKA:
        return [f"{program_directory(cluster, program)}/bin/kafka-storage.sh", "version-mapping"]
    path = f"PYTHONPATH={cluster.path(PROGRAM, program)}"
    return ["env", path, python, "-P", "-m", "kcli", "storage", "version-mapping"]


def _nodes(cluster: HostsCluster, host: Host, program: str) -> str:
    """Return the content of nodes.json, which tells a host's supervisor process which nodes to run.

    See kcli.hosts.ssh.keeper.
    """
    start = [start_script(cluster, program)] if cluster.server == KAFKA else [_kcli(cluster), "server-start"]
    nodes = [
        {
            "command": [*start, member.properties],
            "environment": {**cluster.environment, START_DIGEST: start_digest(cluster, member, program)},
            "port": member.node.port or member.node.controller_port,
            "log": member.log,
            "directories": member.directories,
            "user": cluster.user,
            "core": index if cluster.pinned else None,
        }
        for index, member in enumerate(host.members)
    ]
    return json.dumps(nodes, indent=1) + "\n"


def _kcli(cluster: HostsCluster) -> str:
    """Return the path of the script that runs kcli on the hosts."""
    return cluster.path(LAUNCHER)


def _launcher(cluster: HostsCluster, program: str, python: str) -> str:
    """A script that runs kcli on a host."""
    return (
        "#!/bin/sh\n"
        "# Written by kcli hosts up.\n"
        f"export XDG_STATE_HOME={shlex.quote(cluster.path('state'))}\n"
        f"export PYTHONPATH={shlex.quote(cluster.path(PROGRAM, program))}\n"
        f'exec {shlex.quote(python)} -P -m kcli "$@"\n'
    )


def _unit(cluster: HostsCluster, host: Host, python: str) -> str:
    user = f"User={cluster.user}\n" if cluster.user else ""
    command = " ".join(_quote(path) for path in (python, cluster.path(KEEPER), cluster.path(NODES)))
    return (
        "# Written by kcli hosts up.\n"
        "[Unit]\n"
        f"Description=Kafka node {', '.join(str(member.node.id) for member in host.members)}\n"
        "Wants=network-online.target\n"
        "After=network-online.target\n"
        "StartLimitIntervalSec=0\n"
        "\n"
        "[Service]\n"
        f"{user}"
        f"ExecStart={command}\n"
        "ExecReload=/bin/kill -HUP $MAINPID\n"
        "Restart=on-failure\n"
        "RestartSec=2\n"
        "LimitNOFILE=100000\n"
        "KillMode=mixed\n"
        "TimeoutStopSec=90\n"
        "\n"
        "[Install]\n"
        "WantedBy=multi-user.target\n"
    )


def _quote(word: str) -> str:
    """Quote a word of a command for a systemd unit. Source: systemd.service(5), systemd.syntax(7)."""
    escaped = word.replace("\\", "\\\\").replace('"', '\\"').replace("%", "%%").replace("$", "$$")
    return f'"{escaped}"' if escaped != word or " " in word else word
