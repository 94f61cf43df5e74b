"""Principals and hosts that users type for ACLs, such as User:ann and 10.0.0.7."""

from kcli.client.model.acls import EVERY
from kcli.errors import Failure
from kcli_protocol.address_ranges import is_range


def parse_principal(text: str, default_type: str | None = None) -> str:
    """Strip whitespace from a principal. Raises Failure if it has no type, such as `User:`, and there is no default."""
    text = text.strip()
    if ":" not in text and default_type:
        return f"{default_type}:{text}"
    if ":" not in text:
        message = f"expected a string in format principalType:principalName but got {text}"
        raise Failure(message, f"Write User:{text} for a user.")
    return text


def address(host: str) -> str | None:
    """Format an IP address as brokers do, with IPv6 uncompressed. Return None if `host` is not an IP address."""
    from ipaddress import ip_address  # few ACLs are for single hosts

    try:
        parsed = ip_address(host.strip())
    except ValueError:
        return None
    if parsed.version == 4:
        return host.strip()
    return ":".join(f"{int(part, 16):x}" for part in parsed.exploded.split(":"))


def matches_no_client(host: str) -> bool:
    """Return whether an ACL's host is neither a wildcard, a range, nor an address as brokers write it."""
    return host != EVERY and not is_range(host) and address(host) != host
