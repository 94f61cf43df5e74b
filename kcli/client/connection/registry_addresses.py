"""Whether two URLs lead to the same schema registry, however its host and port are spelled."""

import ipaddress
import socket
from urllib.parse import urlsplit

from kcli.errors import ConfigurationError
from kcli.system.blocking_calls import interruptible

DEFAULT_PORTS = {"http": 80, "https": 443}
THIS_MACHINE = "localhost"


def is_same_instance(url: str, other_url: str) -> bool:
    """Return whether two URLs, normalized by `registry_configs.instances`, lead to the same schema registry.

    Unrelated host names are not compared by their IP addresses: many registries may share one load balancer.
    """
    try:
        host, *place = _host_and_place(url)
        other_host, *other_place = _host_and_place(other_url)
    except ValueError:  # a context may have an invalid URL; commands that use it report that
        return url == other_url
    if place != other_place or host == other_host:
        return place == other_place
    shorter, longer = sorted((host, other_host), key=len)
    may_be_alias = _is_address(host) or _is_address(other_host) or longer.startswith(f"{shorter}.")
    return may_be_alias and not _addresses(host).isdisjoint(_addresses(other_host))


def address_of(url: str) -> tuple[str, int]:
    """The host and port of a registry's URL. Raises ConfigurationError."""
    try:
        host, port, _ = _host_and_place(url)
    except ValueError as error:
        raise ConfigurationError(f"Invalid URL of the schema registry: {url}", f"{error}.") from error
    return host, port or 0


def _host_and_place(url: str) -> tuple[str, int | None, str]:
    parts = urlsplit(url)
    return (parts.hostname or "").removesuffix("."), parts.port or DEFAULT_PORTS.get(parts.scheme), parts.path


def _is_address(host: str) -> bool:
    return host == THIS_MACHINE or ":" in host or host.replace(".", "").isdigit()


@interruptible
def _addresses(host: str) -> set[str]:
    """The IP addresses of a host, with THIS_MACHINE for those of the loopback; empty if its name does not resolve."""
    try:
        resolved = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except OSError, UnicodeError:
        return set()
    addresses = (ipaddress.ip_address(socket_address[0]) for *_, socket_address in resolved)
    return {THIS_MACHINE if address.is_loopback or address.is_unspecified else str(address) for address in addresses}
