"""Ranges of addresses in CIDR notation, such as 10.0.0.0/8, which ACLs may have as their host.

Source: the rules and error messages are those of Apache Commons Net, which Apache Kafka uses. Unlike Python, it accepts
leading zeros in IPv4 addresses, and no net masks.
"""

import re
from contextlib import suppress
from functools import lru_cache
from ipaddress import IPv4Network, IPv6Address, IPv6Network, ip_address

IPV4_RANGE = re.compile(r"(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})/(\d{1,2})", re.ASCII)
PREFIX_LENGTH = re.compile(r"[+-]?\d{1,9}", re.ASCII)
MAX_OCTET, IPV4_BITS, IPV6_BITS = 255, 32, 128
MAX_CACHED = 10_000


def is_range(host: str) -> bool:
    return "/" in host


@lru_cache(MAX_CACHED)
def parse_range(text: str) -> IPv4Network | IPv6Network:
    """Parse a CIDR range, ignoring address bits after the prefix. Raises ValueError with Kafka's message."""
    return _parse_ipv6_range(text) if ":" in text else _parse_ipv4_range(text)


@lru_cache(MAX_CACHED)
def range_contains(address_range: str, address: str) -> bool:
    """Whether a range contains an address, or all of another range.

    An invalid range contains nothing: before metadata.version 4.4-IV1, the host of an ACL could be any string.
    """
    with suppress(ValueError):
        network = parse_range(address_range)
        if is_range(address):
            inner = parse_range(address)
            return inner.network_address in network and inner.prefixlen >= network.prefixlen
        return ip_address(address) in network
    return False


def _parse_ipv4_range(text: str) -> IPv4Network:
    match = IPV4_RANGE.fullmatch(text)
    if match is None:
        raise ValueError(f"Could not parse [{text}]")
    *octets, prefix_length = map(int, match.groups())
    for value, highest in (*((octet, MAX_OCTET) for octet in octets), (prefix_length, IPV4_BITS)):
        if value > highest:
            raise ValueError(f"Value [{value}] not in range [0,{highest}]")
    return IPv4Network((bytes(octets), prefix_length), strict=False)


def _parse_ipv6_range(text: str) -> IPv6Network:
    address_text, _, prefix_length = text.partition("/")
    if not PREFIX_LENGTH.fullmatch(prefix_length):
        raise ValueError(f"Could not parse [{text}] - invalid prefix length")
    if not 0 <= int(prefix_length) <= IPV6_BITS:
        raise ValueError(f"Could not parse [{text}] - prefix length must be between 0 and {IPV6_BITS}")
    is_bracketed = address_text.startswith("[") and address_text.endswith("]")
    try:
        address = IPv6Address(address_text[1:-1] if is_bracketed else address_text)
    except ValueError:
        raise ValueError(f"Could not parse [{address_text}]") from None
    if address.ipv4_mapped is not None:  # such clients are known by their IPv4 address
        raise ValueError(f"Could not parse [{address_text}] - not an IPv6 address")
    return IPv6Network((address.packed, int(prefix_length)), strict=False)
