"""Lets `kcli cluster` control the node of a container, which `kcli server-start` starts with the user's own configs.

The container image has the directory CONTROL_DIRECTORY. Where that exists, a server gets a node directory in it, and so
obeys fault rules and commands. The server.properties in that directory only describes the server, which never reads it.
"""

import os
import socket
import sys
from collections.abc import Mapping

from kcli.cluster import log_directories, node_configs
from kcli.cluster.atomic_files import write_atomically
from kcli.cluster.local_cluster import LocalCluster
from kcli.cluster.node_directory import NodeDirectory
from kcli.cluster.security_configs import PLAIN

CONTROL_DIRECTORY = os.path.join(sys.prefix, "control")
DEFAULT_LISTENERS = "PLAINTEXT://:9092"
DEFAULT_LOG_DIR = "/tmp/kafka-logs"
PROTOCOL_MAP = "listener.security.protocol.map"
LOG_NOTE = "This node logs to the standard output of its container: see docker logs.\n"


def container_cluster() -> LocalCluster | None:
    """Return the cluster of the servers started in this container.

    Return None if there are no such servers, or if this is not the image.
    """
    cluster = LocalCluster(CONTROL_DIRECTORY)
    return cluster if cluster.directories() else None


def create_directory(configs: Mapping[str, str]) -> NodeDirectory | None:
    """Create and return the node directory for a server that is about to start. Raises Failure.

    Returns None outside the image, and for configs that the server itself will reject.
    """
    if not os.path.isdir(CONTROL_DIRECTORY):
        return None
    try:
        description = describe(configs)
    except KeyError, ValueError, StopIteration:
        return None
    cluster = LocalCluster(CONTROL_DIRECTORY)
    cluster.delete_directories([directory for directory in cluster.directories() if not directory.is_alive])
    directory = cluster.directory(int(description["node.id"]))
    if directory.is_alive:
        return None
    directory.write_configs(description)
    write_atomically(directory.log, LOG_NOTE)
    directory.open_channel()
    cluster.create_control_directories()
    return directory


def describe(configs: Mapping[str, str]) -> dict[str, str]:
    """Return a server's configs in a local node's form, with only the one listener that `kcli cluster` will use.

    A listener without TLS and authentication is preferred, then the inter-broker listener.
    """
    roles = [role.strip() for role in configs["process.roles"].split(",")]
    directories = log_directories.log_dirs(configs) or [DEFAULT_LOG_DIR]
    description = {
        "process.roles": ",".join(roles),
        "node.id": str(int(configs.get("node.id") or configs["broker.id"])),
        "log.dirs": ",".join(map(os.path.abspath, directories)),
    }
    listeners = _listeners(configs.get("listeners") or DEFAULT_LISTENERS)
    if node_configs.BROKER not in roles:
        host, port = next(iter(listeners.values()))
        return description | {"listeners": node_configs.listener("CONTROLLER", host, port)}
    controller_listeners = _without_blanks(configs.get("controller.listener.names", "")).upper().split(",")
    pairs = (pair.partition(":") for pair in _without_blanks(configs.get(PROTOCOL_MAP, "")).upper().split(","))
    protocols = {name: name for name in listeners} | {name: protocol for name, _, protocol in pairs}
    inter_broker_listener = configs.get("inter.broker.listener.name", PLAIN).strip().upper()
    name = min(
        (name for name in listeners if name not in controller_listeners),
        key=lambda name: (protocols[name] != PLAIN, name != inter_broker_listener),
    )
    advertised_host, advertised_port = _listeners(configs.get("advertised.listeners", "")).get(name, listeners[name])
    return description | {
        "listeners": node_configs.listener(PLAIN, *listeners[name]),
        "advertised.listeners": node_configs.listener(PLAIN, advertised_host or socket.getfqdn(), advertised_port),
        PROTOCOL_MAP: f"{PLAIN}:{protocols[name]}",
    }


def _listeners(text: str) -> dict[str, tuple[str, int]]:
    return {name.upper(): address for name, address in node_configs.parse_listeners(_without_blanks(text)).items()}


def _without_blanks(text: str) -> str:
    return "".join(text.split())
