"""Parses the address of a broker or controller: `HOST:PORT`, in all the spellings that Kafka's clients accept.

A listener's name may come first, an empty host is localhost, and an IPv6 address needs no brackets. Java takes any text
with colons for a host. Here it must be an IPv6 address, so that `PLAINTEXT:host:9092` and `::1` are rejected.
Source: Utils.getHost and Utils.getPort of Kafka's clients.
"""

import re

MAX_PORT = 65535
_ADDRESS = r"(?:[\w%.-]*://)?(?:\[(?P<in_brackets>[\w%.:-]+)\]|(?P<host>[^\s/\[\]]*)):(?P<port>[0-9]+)"
_HOST = r"[\w%.:-]+"


def split_address(text: str) -> tuple[str, int] | None:
    """Return the host and the port, or None if the text has another form. Neither is checked for being usable."""
    match = re.fullmatch(_ADDRESS, text)
    if match is None or (":" in (match["host"] or "") and not _is_ipv6(match["host"])):
        return None
    digits = match["port"].lstrip("0") or "0"
    port = int(digits[:6])  # more than six are too many in any case, and Python reads no more than 4,300
    return match["in_brackets"] or match["host"] or "localhost", port


def parse_address(text: str) -> tuple[str, int] | None:
    """Like `split_address`, but return None for a character that no host has, and for a port that is too large."""
    address = split_address(text)
    return address if address and re.fullmatch(_HOST, address[0]) and address[1] <= MAX_PORT else None


def _is_ipv6(host: str) -> bool:
    import ipaddress  # few addresses need it

    try:
        ipaddress.IPv6Address(host)
    except ValueError:
        return False
    return True
