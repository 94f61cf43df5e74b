"""Adds hosts to an inventory or removes them, and decides which hosts are controllers afterwards."""

from collections.abc import Mapping, Sequence
from typing import Any

from kcli.cluster.node_configs import BROKER, CONTROLLER, MAX_CONTROLLERS
from kcli.errors import Failure

Document = dict[str, Any]


def add_hosts(document: Document, names: Sequence[str], fields: Mapping[str, str], *, controller: bool) -> Document:
    """Return the inventory with more hosts, each with as many brokers as the last existing host.

    `fields` may have the new hosts' `rack` and `ssh`.
    """
    hosts = dict(document["hosts"])
    last_id = _last_id(document)
    count = len(_ids([*hosts.values()][-1]))
    roles = [BROKER, CONTROLLER] if controller else [BROKER]
    for name in names:
        if name in hosts:
            continue  # the command is repeated after an interruption
        ids = [last_id + 1 + index for index in range(count)]
        last_id = ids[-1]
        hosts[name] = {"id": ids[0] if count == 1 else ids, "roles": [*roles], **fields}
    return _with_hosts(document, hosts)


def remove_host(document: Document, name: str) -> tuple[Document, str | None]:
    """Return the inventory without a host, and the host that becomes a controller in its place.

    There are three controllers as long as there are enough hosts. The ids of the removed host are not reused: if it
    comes back, it must not be mistaken for another host. Raises Failure if it is the only host.
    """
    hosts = dict(document["hosts"])
    removed = hosts.pop(name)
    controllers = [host_name for host_name, host in hosts.items() if CONTROLLER in _roles(host)]
    successor = None
    if CONTROLLER in _roles(removed) and len(controllers) < MAX_CONTROLLERS:
        successor = next((host_name for host_name in hosts if host_name not in controllers), None)
        if successor is not None:
            hosts[successor] = hosts[successor] | {"roles": [*_roles(hosts[successor]), CONTROLLER]}
        elif not controllers:
            raise Failure(f"{name} is the only host.", "To stop the cluster:", command=("hosts", "stop"))
    new_document, last_id = _with_hosts(document, hosts), _last_id(document)
    if _last_id(new_document) != last_id:
        new_document = new_document | {"last_id": last_id}
    return new_document, successor


def _last_id(document: Document) -> int:
    """The highest id that a node of the cluster has had."""
    ids = [node for host in document["hosts"].values() for node in _ids(host)]
    return max([int(document.get("last_id", 0)), *ids])


def _with_hosts(document: Document, hosts: Document) -> Document:
    """Return the inventory with these hosts. If the controllers change, the quorum becomes dynamic."""

    def controllers(hosts: Mapping[str, Any]) -> set[str]:
        return {name for name, host in hosts.items() if CONTROLLER in _roles(host)}

    have_changed = controllers(hosts) != controllers(document["hosts"])
    return document | {"hosts": hosts} | ({"quorum": "dynamic"} if have_changed else {})


def _roles(host: Mapping[str, Any]) -> list[str]:
    return list(host.get("roles", [BROKER]))


def _ids(host: Mapping[str, Any]) -> list[int]:
    return host["id"] if isinstance(host["id"], list) else [host["id"]]
