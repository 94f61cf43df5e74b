"""`max.connections.per.ip.overrides`: connection limits of individual addresses, as `10.0.0.7:100,10.0.0.8:5`."""

import re
from collections.abc import Mapping
from ipaddress import ip_address

OVERRIDES = "max.connections.per.ip.overrides"
_NUMBER = re.compile(r"[+-]?[0-9]+", re.ASCII)


def overrides(text: str) -> dict[str, int]:
    """Parse the connection limit of each address or host name. Raises ValueError with Kafka's message."""
    limits = {}
    for pair in filter(None, re.split(r"\s*,\s*", text.strip())):
        host, colon, limit = pair.rpartition(":")
        if not colon:
            raise ValueError(f"Error parsing configuration property '{OVERRIDES}': begin 0, end -1, length {len(pair)}")
        if not _NUMBER.fullmatch(limit.strip()):
            raise ValueError(f'For input string: "{limit.strip()}"')
        limits[host.strip().strip("[]")] = int(limit)
    return limits


def address(host: str) -> str | None:
    """Normalize an IP address to the form that connections report.

    Return None for a host name, which is not resolved.
    """
    try:
        return str(ip_address("127.0.0.1" if host == "localhost" else host))
    except ValueError:
        return None


def by_address(limits: Mapping[str, int]) -> dict[str, int]:
    """Return the connection limits by normalized IP address, omitting host names (see `names`)."""
    addresses = ((address(host), limit) for host, limit in limits.items())
    return {host: limit for host, limit in addresses if host is not None}


def names(limits: Mapping[str, int]) -> list[str]:
    """Return the entries of max.connections.per.ip.overrides that are host names, not IP addresses.

    Host names are not resolved, so their limits have no effect.
    """
    return [host for host in limits if not by_address({host: limits[host]})]
