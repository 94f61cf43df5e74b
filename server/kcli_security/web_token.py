"""Parses and writes JSON Web Tokens (JWT), without checking or computing their signatures.

Source: RFC 7515 (compact serialization), RFC 7519.
"""

import base64
import binascii
import json
import re
from collections.abc import Mapping
from typing import Any, NamedTuple, NoReturn

_BASE64 = re.compile(r"[A-Za-z0-9_-]*={0,2}")


class WebToken(NamedTuple):
    """The parts of a JSON Web Token.

    `signed` has the bytes that are signed. An unsigned token has an empty signature.
    """

    header: Mapping[str, Any]
    claims: Mapping[str, Any]
    signed: bytes
    signature: bytes


def read(text: str) -> WebToken:
    """Decode a JSON Web Token, without checking its signature. Raises ValueError for other text."""
    parts = text.split(".")
    if len(parts) != 3 or not all(map(_BASE64.fullmatch, parts)):
        raise ValueError("it does not have three parts in base64url")
    header, claims, signature = map(_decoded, parts)
    return WebToken(json_object(header), json_object(claims), ".".join(parts[:2]).encode(), signature)


def signed_text(header: Mapping[str, Any], claims: Mapping[str, Any]) -> str:
    """Return the first two parts of a JSON Web Token, which its signature covers."""
    return ".".join(encoded(json.dumps(part, separators=(",", ":")).encode()) for part in (header, claims))


def encoded(part: bytes) -> str:
    return base64.urlsafe_b64encode(part).decode().rstrip("=")


def _decoded(text: str) -> bytes:
    try:
        return base64.urlsafe_b64decode(text.rstrip("=") + "=" * (-len(text.rstrip("=")) % 4))
    except binascii.Error as error:
        raise ValueError("a part is not in base64url") from error


def json_object(text: str | bytes) -> dict[str, Any]:
    """Parse a JSON object. Raises ValueError for other text, or if it is nested too deeply."""
    try:
        value = json.loads(text, parse_constant=_no_constant)
    except RecursionError as error:
        raise ValueError("its JSON is nested too deeply") from error
    if not isinstance(value, dict):
        raise ValueError("it is not a JSON object")
    return value


def _no_constant(name: str) -> NoReturn:
    raise ValueError(f"{name} is not JSON")
