"""The configs of listeners: names, addresses, security protocols, and which listeners are for controllers and brokers.

In `PLAINTEXT://localhost:9092`, PLAINTEXT is a listener name. `listener.security.protocol.map` gives the protocol of a
name. By default the names of the four protocols stand for themselves, and the listeners of controllers use PLAINTEXT,
unless another listener uses TLS or SASL.
Source: KIP-103, KIP-291, KIP-631.
"""

import re
from collections.abc import Collection, Mapping
from dataclasses import replace
from ipaddress import ip_address

from kcli_protocol.values import value_class
from kcli_server.model.configs.definition import Value

ANY_ADDRESS = "0.0.0.0"
PROTOCOLS = {"PLAINTEXT": 0, "SSL": 1, "SASL_PLAINTEXT": 2, "SASL_SSL": 3}


class BadConfig(ValueError):
    """A config that contradicts others; the message is for the user."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(message)
        self.name = name


@value_class
class Listener:
    """A listener's name, address and security protocol.

    An empty host means all interfaces, and port 0 any free port.
    """

    name: str
    host: str
    port: int
    protocol: str = "PLAINTEXT"

    @property
    def security_protocol(self) -> int:
        """The protocol's number in records and requests."""
        return PROTOCOLS[self.protocol]

    @property
    def of_this_machine(self) -> bool:
        """Whether the listener is bound to a loopback address, so that only this machine can reach it."""
        try:
            return ip_address(self.host).is_loopback
        except ValueError:
            return self.host == "localhost"

    def __str__(self) -> str:
        return f"{self.name}://{f'[{self.host}]' if ':' in self.host else self.host}:{self.port}"


_URL = re.compile(r"(.*)://(\[[0-9a-zA-Z\-%._:]*\]|[0-9a-zA-Z\-%._:]*):([0-9]{1,5})", re.ASCII)
_V4 = re.compile(r"[0-9.]+", re.ASCII)


@value_class
class Listeners:
    """The listeners of a node.

    own           the addresses on which it listens
    advertised    the addresses that clients connect to
    controllers   the names of the controllers' listeners
    inter_broker  the name of the listener for connections between brokers
    protocols     by listener name, including listeners of other nodes
    """

    own: tuple[Listener, ...]
    advertised: tuple[Listener, ...]
    controllers: tuple[str, ...]
    inter_broker: str
    protocols: Mapping[str, str]


def resolve(values: Mapping[str, Value], explicit: Collection[str], *, broker: bool, controller: bool) -> Listeners:
    """Read and check the configs of listeners. Raises BadConfig.

    values  all configs of a node, by name
    explicit  the names of the configs that the user has set
    """
    names = tuple(name.upper() for name in _words(values, "controller.listener.names"))
    protocols = _protocols(values, explicit, names)
    own = _parse(values, "listeners", protocols)
    if controller:
        _check_controller(own, names, broker=broker)
    else:
        _check_broker_only(own, names, protocols)
    listeners = _parse(values, "advertised.listeners", protocols) if "advertised.listeners" in explicit else own
    advertised = tuple(listener for listener in listeners if listener.name not in names)
    inter_broker = _inter_broker(values, explicit, protocols)
    if broker:
        _check_advertised(advertised, own, inter_broker)
    return Listeners(own, advertised, names, inter_broker, protocols)


def of_controllers(urls: Collection[str], own: Collection[Listener], names: Collection[str]) -> list[Listener]:
    """The controllers' listeners among `own`, with their advertised addresses.

    urls    the values of advertised.listeners, which need not include the controllers' listeners
    names   the names of the controllers' listeners
    """
    matches = [match for match in map(_URL.fullmatch, urls) if match]
    advertised = {match[1].upper(): (match[2].strip("[]"), int(match[3])) for match in matches}
    listeners = []
    for listener in own:
        if listener.name in names:
            host, port = advertised.get(listener.name, (listener.host, listener.port))
            listeners.append(replace(listener, host="" if host == ANY_ADDRESS else host, port=port))
    return listeners


def _words(values: Mapping[str, Value], name: str) -> tuple[str, ...]:
    value = values[name]
    return value if isinstance(value, tuple) else ()


def _protocols(values: Mapping[str, Value], explicit: Collection[str], controllers: tuple[str, ...]) -> dict[str, str]:
    """Return the security protocol of each listener name. The default map also covers the controllers' listeners."""
    config = "listener.security.protocol.map"
    protocols = {}
    for pair in filter(None, (part.strip() for part in str(values[config]).split(","))):
        name, colon, protocol = (part.strip() for part in pair.rpartition(":"))
        if not colon or not name:
            raise BadConfig(config, f"Error parsing configuration property '{config}': {pair}")
        if protocol.upper() not in PROTOCOLS:
            raise BadConfig(config, f"Invalid security protocol `{protocol}` defined in {config}")
        protocols[name.upper()] = protocol.upper()
    used = {*controllers, *(url.partition("://")[0].upper() for url in _words(values, "listeners"))}
    if config not in explicit and not used & {"SSL", "SASL_PLAINTEXT", "SASL_SSL"}:
        protocols |= dict.fromkeys(controllers, "PLAINTEXT")
    return protocols


def _parse(values: Mapping[str, Value], config: str, protocols: Mapping[str, str]) -> tuple[Listener, ...]:
    """Parse a list of listener URLs. Names must differ, and so must ports, except for an IPv4 and IPv6 pair."""
    urls = _words(values, config)
    listeners = tuple(_listener(config, url, protocols) for url in urls)
    description = f"listeners: [{', '.join(urls)}]"
    if len({listener.name for listener in listeners}) < len(listeners):
        raise BadConfig(config, f"Each listener must have a different name, {description}")
    if config == "listeners":
        _check_ports(listeners, description)
    return listeners


def _listener(config: str, url: str, protocols: Mapping[str, str]) -> Listener:
    match = _URL.fullmatch(url)
    if match is None or int(match[3]) > 65535:
        raise BadConfig(config, f"Unable to parse {url} to a broker endpoint")
    name = match[1].upper()
    if name not in protocols:
        raise BadConfig(config, f"No security protocol defined for listener {name}")
    return Listener(name, match[2].strip("[]"), int(match[3]), protocols[name])


def _check_ports(listeners: tuple[Listener, ...], description: str) -> None:
    by_port: dict[int, list[str]] = {}
    for listener in listeners:
        if listener.port:
            by_port.setdefault(listener.port, []).append(listener.host)
    for port, hosts in by_port.items():
        versions = sorted(6 if ":" in host else 4 if _V4.fullmatch(host) else 0 for host in hosts)
        if len(hosts) > 1 and not all(versions):
            raise BadConfig("listeners", f"Each listener must have a different port, {description}")
        if len(hosts) > 1 and versions != [4, 6]:
            raise BadConfig(
                "listeners",
                "If you have two listeners on the same port then one needs to be IPv4 and the other IPv6, "
                f"{description}, port: {port}",
            )


def _check_controller(own: tuple[Listener, ...], names: tuple[str, ...], *, broker: bool) -> None:
    own_names = {listener.name for listener in own} & set(names)
    where = "appearing in the 'listeners' configuration when running the KRaft controller role"
    config = "controller.listener.names"
    if not own_names:
        raise BadConfig(config, f"{config} must contain at least one value {where}")
    if len(own_names) < len(names):
        raise BadConfig(config, f"{config} must only contain values {where}")
    if not broker and len(own_names) < len(own):
        raise BadConfig(
            "listeners",
            f"The listeners config must only contain KRaft controller listeners from {config} when "
            "process.roles=controller",
        )


def _check_broker_only(own: tuple[Listener, ...], names: tuple[str, ...], protocols: Mapping[str, str]) -> None:
    config = "controller.listener.names"
    if {listener.name for listener in own} & set(names):
        raise BadConfig(
            config,
            f"{config} must not contain a value appearing in the 'listeners' configuration when running KRaft with "
            "just the broker role",
        )
    if names[0] not in protocols:
        raise BadConfig(
            config,
            f"Controller listener with name {names[0]} defined in {config} not found in listener.security.protocol.map",
        )


def _inter_broker(values: Mapping[str, Value], explicit: Collection[str], protocols: Mapping[str, str]) -> str:
    config, by_protocol = "inter.broker.listener.name", "security.inter.broker.protocol"
    name = values[config]
    if not isinstance(name, str):
        return str(values[by_protocol])
    if by_protocol in explicit:
        raise BadConfig(config, f"Only one of {config} and {by_protocol} should be set.")
    if name.upper() not in protocols:
        raise BadConfig(
            config,
            f"Listener with name {name.upper()} defined in {config} not found in listener.security.protocol.map.",
        )
    return name.upper()


def _check_advertised(advertised: tuple[Listener, ...], own: tuple[Listener, ...], inter_broker: str) -> None:
    if not advertised:
        raise BadConfig(
            "advertised.listeners",
            "There must be at least one broker advertised listener. Perhaps all listeners appear in "
            "controller.listener.names?",
        )
    names = [listener.name for listener in advertised]
    if inter_broker not in names:
        raise BadConfig(
            "inter.broker.listener.name",
            "inter.broker.listener.name must be a listener name defined in advertised.listeners. The valid options "
            f"based on currently configured listeners are {','.join(names)}",
        )
    ports = [listener.name for listener in own]
    if not set(names) <= set(ports):
        raise BadConfig(
            "advertised.listeners",
            "advertised.listeners listener names must be equal to or a subset of the ones defined in listeners. Found "
            f"{','.join(names)}. The valid options based on the current configuration are {','.join(ports)}",
        )
    if any(listener.host == ANY_ADDRESS for listener in advertised):
        raise BadConfig(
            "advertised.listeners",
            "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address.",
        )
