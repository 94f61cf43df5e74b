"""SASL/OAUTHBEARER for clients and servers: a client authenticates with a bearer token.

Source: RFC 7628; KIP-255 (extensions).
"""

import re
from collections.abc import Mapping
from typing import NamedTuple

from kcli_security.scram import AuthenticationFailed, Conversation
from kcli_security.security_error import SecurityError

MECHANISM = "OAUTHBEARER"
END = b"\x01"  # ends each part of a message; alone, it is the client's response to a rejection
_NAME = re.compile(r"[A-Za-z]+")
_VALUE = re.compile(r"[\x21-\x7e \t\r\n]+")
_TOKEN = re.compile(r"[-_~+/.a-zA-Z0-9]++=*")  # RFC 6750, 2.1
_AUTH = re.compile(rf"bearer +({_TOKEN.pattern})", re.IGNORECASE)
_HEADER = re.compile(r"n,(?:a=((?:[^=,]++|=2C|=3D)++))?,")
MAX_EXTENSIONS = 100


class BearerCredentials(NamedTuple):
    """An OAUTHBEARER token with the requested authorization identity.

    An empty `identity` means the token's own subject.
    """

    token: str
    identity: str


def client(token: str, extensions: Mapping[str, str]) -> Conversation:
    """Run the client side of an OAUTHBEARER exchange. Raises SecurityError for an invalid token or extension."""
    for name, value in extensions.items():
        if name == "auth" or not _NAME.fullmatch(name) or not _VALUE.fullmatch(value):
            raise SecurityError(
                f"The SASL extension {name} is invalid", "Names must consist of letters, and values of printable ASCII."
            )
    if not _TOKEN.fullmatch(token):
        raise SecurityError(
            "The bearer token is not valid for Kafka",
            "It may contain only letters, digits, -_~+/. and trailing =. Check it for spaces and quotes.",
        )
    parts = [f"auth=Bearer {token}", *(f"{name}={value}" for name, value in extensions.items())]
    rejected = yield b"n,," + END + b"".join(part.encode() + END for part in parts) + END
    if rejected:
        yield END  # the response to this has the error


def parse_credentials(message: bytes) -> BearerCredentials:
    """Parse the first message of a client. Raises AuthenticationFailed."""
    header, *pairs = message.decode("utf-8", "replace").split("\x01", MAX_EXTENSIONS + 4)
    identity_match = _HEADER.fullmatch(header)
    values = dict(pair.partition("=")[::2] for pair in pairs[:-2])
    is_valid = pairs[-2:] == ["", ""] and all(
        _NAME.fullmatch(name) and _VALUE.fullmatch(values[name]) for name in values
    )
    if identity_match is None or not is_valid:
        raise AuthenticationFailed("its first message is not a valid OAUTHBEARER message")
    auth = _AUTH.fullmatch(values.get("auth", ""))
    if auth is None:
        raise AuthenticationFailed("its first message has no bearer token")
    return BearerCredentials(auth[1], (identity_match[1] or "").replace("=2C", ",").replace("=3D", "="))
