"""Where the socket for an address goes: to another address (--connect-to), and through SOCKS5 or kubectl (--proxy).

Both options become client configs, so they reach every client and process that gets the cluster's other configs.
`transport/sockets.py` follows the route.
"""

import re
from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli.errors import ConfigurationError, few_of
from kcli_protocol.addresses import MAX_PORT as MAX_PORT
from kcli_protocol.addresses import parse_address

Address = tuple[str, int]
LOOPBACK = ("localhost", "127.0.0.1", "::1")

PROXY = "kcli.proxy"
CONNECT_TO = "kcli.routes"  # ADVERTISED_HOST:PORT=HOST:PORT,...
OPTIONS = {PROXY: "--proxy", CONNECT_TO: "--connect-to"}
GUIDE = "docs/guides/connecting.md, 'Tunnels'"
SOCKS_PORT = 1080
_HOST = r"\[[0-9a-fA-F:.]+\]|[\w.-]+"
# In curl, socks5h means that the proxy resolves names. Here it always does.
_PROXY_URL = rf"(?i:socks5h?)://(?:([^/:@]+):([^/]+)@)?({_HOST})(?::([0-9]{{1,5}}))?/?"
KUBERNETES = "kubernetes://"
KUBERNETES_GUIDE = "docs/guides/kubernetes.md"
_LABEL = r"[a-z0-9][a-z0-9-]*"  # of a name in Kubernetes


class Namespace(NamedTuple):
    """A namespace in the cluster of one of kubectl's contexts."""

    context: str
    name: str

    def __str__(self) -> str:
        return f"{KUBERNETES}{self.context}/{self.name}"

    def objects_named(self, host: str) -> list[str]:
        """The pods and services of this namespace that a host name can mean to a pod there, the likeliest first.

        The host name of a StatefulSet's pod is the pod's name. Source: Kubernetes, "DNS for Services and Pods".
        """
        if not re.fullmatch(rf"{_LABEL}(\.{_LABEL})*\.?", host.lower()):
            return []
        match host.lower().removesuffix(".").split("."):
            case [pod, _, self.name, "svc", *_]:
                return [f"pod/{pod}"]
            case [service, self.name, "svc", *_] | [service]:
                return [f"service/{service}"]
            case [name, self.name]:  # the headless service may be called like its namespace
                objects = [f"service/{name}", f"pod/{name}"]
                return objects[::-1] if re.search(r"-\d+$", name) else objects
            case [pod, _] | [pod, _, self.name]:
                return [f"pod/{pod}"]
        return []

    def is_outside(self, host: str) -> bool:
        """Whether a server that need not run in Kubernetes has a name that is not of Kubernetes, or an IP."""
        labels = host.lower().removesuffix(".").split(".")
        is_service = len(labels) == 1 and ":" not in host and labels != ["localhost"]
        return not (is_service or "svc" in labels[2:4] or (len(labels) <= 3 and labels[-1] == self.name))


def namespace_of(proxy: str | None) -> Namespace | None:
    """Parse a value of --proxy; None if it is not for Kubernetes. Raises ConfigurationError."""
    if proxy is None or not proxy.strip().startswith(KUBERNETES):
        return None
    # The contexts of EKS and OpenShift have slashes.
    if not (match := re.fullmatch(rf"{KUBERNETES}(.+)/({_LABEL})/?", proxy.strip())):
        raise ConfigurationError(
            "The proxy needs a context of kubectl and a namespace: kcli never uses the current ones",
            f"Write --proxy as {KUBERNETES}CONTEXT/NAMESPACE. To list the contexts: kubectl config get-contexts",
        )
    return Namespace(match[1], match[2])


class Proxy:
    """A SOCKS5 proxy. The user name and the password are percent-encoded. Raises ConfigurationError."""

    def __init__(self, url: str) -> None:
        if scheme := re.match(r"(?i)(k8s|kube\w*):/*", url.strip()):
            raise ConfigurationError(
                f"kcli has no proxy of the kind {scheme[0]}", f"Write --proxy as {KUBERNETES}CONTEXT/NAMESPACE."
            )
        match = re.fullmatch(_PROXY_URL, url.strip())
        if not match or not 0 < int(match[4] or SOCKS_PORT) <= MAX_PORT:
            # The URL is not repeated: if it is malformed, its password cannot be found and hidden.
            raise ConfigurationError(
                "The proxy is not a valid SOCKS5 URL",
                "Write --proxy as socks5://[USER:PASSWORD@]HOST:PORT, with special characters percent-encoded.",
            )
        # RFC 1929 has bytes, but the SOCKS library sends only ASCII.
        if re.search(r"[^\x00-\x7f]|%[89a-fA-F][0-9a-fA-F]", f"{match[1]}:{match[2]}"):
            raise ConfigurationError(
                "The proxy's user name or password has a character that is not ASCII",
                "kcli supports only ASCII there. Use other credentials for the proxy.",
            )
        self.user: str | None = match[1]
        self.password: str | None = match[2]
        self.address: Address = match[3].strip("[]"), int(match[4] or SOCKS_PORT)


class Route:
    """The route that client configs specify. Raises ConfigurationError."""

    def __init__(self, configs: Mapping[str, str]) -> None:
        self.configs = {name: configs[name] for name in OPTIONS if name in configs}
        self.namespace = namespace_of(configs.get(PROXY))
        self.proxy = Proxy(configs[PROXY]) if PROXY in configs and not self.namespace else None
        self._destinations = dict(map(_parse_rule, configs[CONNECT_TO].split(","))) if CONNECT_TO in configs else {}

    @property
    def options(self) -> tuple[str, ...]:
        return tuple(word for name, value in self.configs.items() for word in (OPTIONS[name], value))

    @property
    def proxy_name(self) -> str | None:
        """The proxy's URL without credentials, in one spelling."""
        if self.proxy:
            return f"socks5://{format_address(self.proxy.address)}"
        return str(self.namespace) if self.namespace else None

    def name_of(self, addresses: str) -> str:
        """Name a cluster for people. Behind different proxies, many clusters have the same addresses."""
        return f"{addresses} via {self.proxy_name}" if self.proxy_name else addresses

    def to_registry(self, address: Address) -> Route:
        """The route to a schema registry, which may be outside Kubernetes."""
        if self.namespace and self.namespace.is_outside(self.destination(address)[0]):
            return Route({name: value for name, value in self.configs.items() if name != PROXY})
        return self

    def destination(self, address: Address) -> Address:
        """The address to which this machine, or else the proxy, connects."""
        return self._destinations.get((address[0].lower(), address[1]), address)

    def is_direct(self, address: Address) -> bool:
        return PROXY not in self.configs and self.destination(address) == address

    def targets(self, address: Address) -> list[Address]:
        """The advertised addresses that an address stands for as the near end of a rule, unless a rule replaces it."""
        if self.destination(address) != address:
            return []
        return [
            target
            for target, near_end in self._destinations.items()
            if _is_same_place(address, near_end) and not _is_same_place(address, target)
        ]

    def is_tunnel(self, address: Address) -> bool:
        """Whether something other than a broker may reject or close a connection to an address."""
        return not self.is_direct(address) or bool(self.targets(address))

    def server_name(self, address: Address) -> str:
        """The name that TLS and Kerberos verify: the advertised one, even if `address` is the near end of a tunnel."""
        names = {host for (host, _), destination in self._destinations.items() if destination == address}
        return names.pop() if len(names) == 1 and self.destination(address) == address else address[0]

    def describe(self, address: Address) -> str:
        """Format an address for a message, with the other end of its rule if it has one."""
        if targets := self.targets(address):
            return f"{format_address(address)} (the tunnel to {few_of([*map(format_address, targets)])})"
        destination = self.destination(address)
        via = "" if destination == address else f" (via {format_address(destination)})"
        return f"{address[0]}:{address[1]}{via}"

    def rule(self, address: Address) -> str | None:
        """The option that replaces an address, or None."""
        destination = self.destination(address)
        return (
            None if destination == address else f"--connect-to {format_address(address)}={format_address(destination)}"
        )

    def peer(self, address: Address) -> str:
        """Name all who can close a connection to an address. A tunnel does so if it cannot reach its target."""
        if self.namespace:
            return f"the tunnel to {self.describe(address)} in {self.namespace}"
        if self.proxy:
            return f"the proxy at {format_address(self.proxy.address)} or its target {self.describe(address)}"
        if not self.is_tunnel(address):
            return f"the broker at {address[0]}:{address[1]}"
        targets = few_of([*map(format_address, self.targets(address) or [address])])
        return f"the tunnel at {format_address(self.destination(address))} or its target {targets}"


def _is_same_place(first: Address, second: Address) -> bool:
    hosts = {first[0].lower(), second[0].lower()}
    return first[1] == second[1] and (len(hosts) == 1 or hosts <= {*LOOPBACK})


DIRECT = Route({})


def from_options(proxy: str | None, connect_to: Iterable[str]) -> Route:
    """The route that the values of --proxy and --connect-to specify. Raises ConfigurationError."""
    configs = {} if proxy is None else {PROXY: proxy}
    rules = [*connect_to]
    return Route({**configs, CONNECT_TO: ",".join(rules)} if rules else configs)


def override(base: Mapping[str, str], overrides: Mapping[str, str]) -> dict[str, str]:
    """Merge configs. The rules of --connect-to add up; for one address, the later rule applies."""
    merged = {**base, **overrides}
    if CONNECT_TO in base and CONNECT_TO in overrides:
        merged[CONNECT_TO] = f"{base[CONNECT_TO]},{overrides[CONNECT_TO]}"
    return merged


def require_storable(route: Route, config_option: str) -> None:
    """Raise ConfigurationError if a route that is to be saved has a password."""
    if route.proxy and route.proxy.password:
        raise ConfigurationError(
            "The proxy's URL contains a password, which kcli does not store",
            f"Put {PROXY}=socks5://USER:PASSWORD@HOST:PORT in the {config_option} file.",
        )


def format_address(address: Address) -> str:
    host, port = address
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def _parse_rule(text: str) -> tuple[Address, Address]:
    advertised, reachable = map(parse_address, text.strip().partition("=")[::2])
    if not (advertised and reachable and advertised[1] and reachable[1]):
        raise ConfigurationError(
            f"Invalid value of --connect-to: '{text.rpartition('@')[2]}'",
            "Write the advertised address, then the reachable one: kafka:9092=localhost:19092",
        )
    return (advertised[0].lower(), advertised[1]), reachable
