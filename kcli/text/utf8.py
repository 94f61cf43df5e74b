"""Decode bytes as Java does: what is not UTF-8 becomes U+FFFD, in the same places as in Java."""

import re

# An encoded surrogate, or its beginning, becomes one replacement character in Java, but several in Python.
_SURROGATE = re.compile(rb"\xed[\xa0-\xbf][\x80-\xbf]?")


def text(content: bytes) -> str:
    """The result of Java's `new String(content, UTF_8)`."""
    try:
        return content.decode()
    except UnicodeDecodeError:
        return _SURROGATE.sub(b"\xff", content).decode(errors="replace")


def raw(name: str) -> bytes:
    """The bytes of a name that was decoded with `surrogateescape`, such as the name of a header."""
    return name.encode(errors="surrogateescape")
