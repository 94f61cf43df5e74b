"""Add hosts to a description, and remove them; and which hosts are controllers then."""

from collections.abc import Mapping, Sequence
from typing import Any

from kcli.cluster.node_settings import BROKER, CONTROLLER, MAX_CONTROLLERS
from kcli.errors import Failure

Document = dict[str, Any]


def add_hosts(document: Document, names: Sequence[str], fields: Mapping[str, str], *, controller: bool) -> Document:
    """The description with more hosts, each with as many brokers as the last one in it.

    `fields` may have their rack and ssh.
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
    """The description without a host, and the host that becomes a controller in its place.

    There are three controllers as long as there are enough hosts. The ids of the removed host are not used again: if it
    comes back, it must not be mistaken for another one. Raises Failure: it is the only host.
    """
    hosts = dict(document["hosts"])
    removed = hosts.pop(name)
    controllers = [other for other, host in hosts.items() if CONTROLLER in _roles(host)]
    successor = None
    if CONTROLLER in _roles(removed) and len(controllers) < MAX_CONTROLLERS:
        successor = next((other for other in hosts if other not in controllers), None)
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
    """The description with other hosts. If the controllers change, the metadata log has to store their list."""

    def controllers(hosts: Mapping[str, Any]) -> set[str]:
        return {name for name, host in hosts.items() if CONTROLLER in _roles(host)}

    have_changed = controllers(hosts) != controllers(document["hosts"])
    return document | {"hosts": hosts} | ({"quorum": "dynamic"} if have_changed else {})


def _roles(host: Mapping[str, Any]) -> list[str]:
    return list(host.get("roles", [BROKER]))


def _ids(host: Mapping[str, Any]) -> list[int]:
    return host["id"] if isinstance(host["id"], list) else [host["id"]]
