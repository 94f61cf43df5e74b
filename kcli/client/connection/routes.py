"""Where the socket for an address goes: to another address (--connect-to), and through a SOCKS5 proxy (--proxy).

Both options become client configs, so they reach every client and process that gets the cluster's other configs.
`transport/sockets.py` follows the route.
"""

import re
from collections.abc import Iterable, Mapping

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


class Proxy:
    """A SOCKS5 proxy. The user name and the password are percent-encoded. Raises ConfigurationError."""

    def __init__(self, url: str) -> None:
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
        self.proxy = Proxy(configs[PROXY]) if PROXY in configs else None
        self._destinations = dict(map(_parse_rule, configs[CONNECT_TO].split(","))) if CONNECT_TO in configs else {}

    @property
    def options(self) -> tuple[str, ...]:
        return tuple(word for name, value in self.configs.items() for word in (OPTIONS[name], value))

    def destination(self, address: Address) -> Address:
        """The address to which this machine, or else the proxy, connects."""
        return self._destinations.get((address[0].lower(), address[1]), address)

    def is_direct(self, address: Address) -> bool:
        return self.proxy is None and self.destination(address) == address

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
