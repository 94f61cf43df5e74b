"""How to turn the server.properties of a ZooKeeper-mode broker into that of a KRaft node.

A file describes one node, and does not list the others. So the advice contains this node's entry for
controller.quorum.voters, and says how to combine the entries.
Source: KIP-631. Apache Kafka 3.0 removed port, host.name and their advertised forms.
"""

import re
from collections.abc import Mapping
from typing import NamedTuple

from kcli_server.model.listener_config import ANY_ADDRESS, PROTOCOLS

DEFAULT_PORT = 9092
MAX_PORT = 65_535
# Brokers on one host usually have consecutive ports, so the next port is probably another broker's.
CONTROLLER_PORT_OFFSET = 10_000
COLLISION_STEP = 100  # if another listener of the node has that port
PROTOCOL_MAP = "listener.security.protocol.map"
REMOVED_CONFIGS = ("broker.id", "port", "host.name", "advertised.port", "advertised.host.name")
_COMMENT = re.compile(r"\s+#.*")
_URL = re.compile(r"([^,\s]+)://([^,\s]*):([0-9]{1,5})")


class _Endpoint(NamedTuple):
    host: str
    port: int


def kraft_advice(configs: Mapping[str, str]) -> str:
    """Return the lines that follow the error about zookeeper.connect. The values in `configs` may be invalid."""
    values = {name: _COMMENT.sub("", value).strip() for name, value in configs.items()}
    old_id = values.get("node.id", "")
    node_id = old_id if old_id.isdecimal() else "0"
    new_configs = {"process.roles": "broker,controller", "node.id": node_id} | _network_configs(values, node_id)
    obsolete = [name for name in configs if name.startswith("zookeeper.") or name in REMOVED_CONFIGS]
    commented = [name for name, value in configs.items() if _COMMENT.search(value)]
    commented = [name for name in commented if name not in (*obsolete, *new_configs)]

    lines = [f"To use KRaft, remove {', '.join(obsolete)}, and set:"]
    lines += [f"  {name}={value}" for name, value in new_configs.items()]
    lines.append(
        "That is a single-node cluster. For several nodes, join the controller.quorum.voters of all nodes with commas, "
        "and set that list on every node. The nodes must be able to reach each address in it."
    )
    if node_id != old_id:
        lines.append("Give each node a different id, in node.id and in controller.quorum.voters.")
    if commented:
        lines.append(f"Move the comment after {', '.join(commented)} to its own line, or it is part of the value.")
    lines.append(
        "Then run kcli storage format on each node, with the same cluster id and empty log directories. To keep the "
        "data of a ZooKeeper cluster, migrate it with Apache Kafka 3.9 instead."
    )
    return "\n".join(lines)


def _network_configs(values: Mapping[str, str], node_id: str) -> dict[str, str]:
    """Keep the broker's listeners, and add a controller listener with the inter-broker listener's host and protocol."""
    listeners, advertised = _listener_urls(values)
    endpoints = _endpoints(listeners)
    broker_listener = values.get("inter.broker.listener.name") or values.get("security.inter.broker.protocol")
    broker_listener = (broker_listener or "PLAINTEXT").upper()
    endpoint = endpoints.get(broker_listener, _Endpoint("", DEFAULT_PORT))
    host = _endpoints(advertised).get(broker_listener, endpoint).host
    host = "localhost" if host in ("", ANY_ADDRESS, "[::]") else host
    port = endpoint.port + CONTROLLER_PORT_OFFSET
    if port > MAX_PORT:
        port = endpoint.port - CONTROLLER_PORT_OFFSET
    while any(port == existing.port for existing in endpoints.values()):
        port -= COLLISION_STEP
    # ZooKeeper-mode brokers may have a control plane listener with the usual name.
    name = "QUORUM" if "CONTROLLER" in endpoints else "CONTROLLER"

    configs = {"listeners": f"{listeners},{name}://{endpoint.host}:{port}"}
    if advertised:
        configs["advertised.listeners"] = f"{advertised},{name}://{host}:{port}"
    configs["controller.listener.names"] = name
    pairs = values.get(PROTOCOL_MAP) or ",".join(
        f"{listener}:{listener}" for listener in endpoints if listener in PROTOCOLS
    )
    protocols = dict(re.findall(r"([^,:\s]+)\s*:\s*([^,\s]+)", pairs.upper()))
    protocol = protocols.get(broker_listener, "PLAINTEXT")
    configs[PROTOCOL_MAP] = ",".join(filter(None, (pairs, f"{name}:{protocol}")))
    if protocol.startswith("SASL_"):
        configs["sasl.mechanism.controller.protocol"] = values.get("sasl.mechanism.inter.broker.protocol", "GSSAPI")
    # The values are not repeated, because they contain passwords.
    prefix = f"listener.name.{broker_listener.lower()}."
    for config in values:
        if config.startswith(prefix):
            configs[f"listener.name.{name.lower()}.{config.removeprefix(prefix)}"] = f"<the value of {config}>"
    return configs | {"controller.quorum.voters": f"{node_id}@{host}:{port}"}


def _listener_urls(values: Mapping[str, str]) -> tuple[str, str]:
    """Return listeners and advertised.listeners, which may be empty. Old files have hosts and ports instead."""
    host = values.get("host.name", "")
    port = values.get("port", str(DEFAULT_PORT))
    advertised = values.get("advertised.listeners", "")
    if not advertised and ("advertised.host.name" in values or "advertised.port" in values):
        advertised = f"PLAINTEXT://{values.get('advertised.host.name', host)}:{values.get('advertised.port', port)}"
    return values.get("listeners") or f"PLAINTEXT://{host}:{port}", advertised


def _endpoints(urls: str) -> dict[str, _Endpoint]:
    return {name.upper(): _Endpoint(host, int(port)) for name, host, port in _URL.findall(urls)}
