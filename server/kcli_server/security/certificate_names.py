"""The name of a client with a certificate: the certificate's subject as text, changed by the configured rules.

Source: RFC 2253 as Java's X500Principal writes it; KIP-371 (ssl.principal.mapping.rules).
"""

import re
from collections.abc import Iterator
from functools import partial
from typing import Any

from kcli_protocol import java_patterns
from kcli_security.security_error import SecurityError

KEYWORDS = {
    "2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O",
    "2.5.4.11": "OU", "0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}  # fmt: skip
# UTF8, printable, teletex, IA5, general and BMP strings. Java decodes all as UTF-8, even BMP strings, which are UTF-16.
TEXTS = frozenset((0x0C, 0x13, 0x14, 0x16, 0x1B, 0x1E))
_SPECIAL = re.compile(r'([,=+<>#;"\\]|^ +| +$)')
_RULE = re.compile(r"\s*(?:(DEFAULT)|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,|$)")


def name(certificate: bytes) -> str:
    """The subject of a certificate (DER), the most specific part first: `CN=ann,OU=sales`."""
    from cryptography import x509  # here, as the import takes 40 ms, and nodes without certificates do not need it

    subject = x509.load_der_x509_certificate(certificate).subject.public_bytes()
    sets = [_content(subject, *span) for span in _parts(subject, *_content(subject, 0, len(subject)))]
    return ",".join("+".join(_attribute(subject, *part) for part in _parts(subject, *rdn)) for rdn in reversed(sets))


def _attribute(der: bytes, start: int, end: int) -> str:
    (oid_at, value_at), (_, value_end) = _parts(der, *_content(der, start, end))
    oid = _dotted(der[slice(*_content(der, oid_at, value_at))])
    if oid not in KEYWORDS or der[value_at] not in TEXTS:
        return f"{KEYWORDS.get(oid, oid)}=#{der[value_at:value_end].hex()}"
    text = der[slice(*_content(der, value_at, value_end))].decode("utf-8", "replace")
    quoted = _SPECIAL.sub(lambda special: "".join(f"\\{character}" for character in special[1]), text).replace(
        "\0", r"\00"
    )
    return f"{KEYWORDS[oid]}={quoted}"


def _content(der: bytes, start: int, end: int) -> tuple[int, int]:
    """Return the start and end positions of the content of the DER tag-length-value element at `start`."""
    length = der[start + 1]
    at = start + 2
    if length & 0x80:
        at += length & 0x7F
        length = int.from_bytes(der[start + 2 : at])
    return at, min(at + length, end)


def _parts(der: bytes, start: int, end: int) -> Iterator[tuple[int, int]]:
    while start < end:
        _, after = _content(der, start, end)
        yield start, after
        start = after


def _dotted(oid: bytes) -> str:
    numbers = list[int]()
    number = 0
    for byte in oid:
        number = number << 7 | byte & 0x7F
        if not byte & 0x80:
            numbers.append(number)
            number = 0
    first = min(numbers[0] // 40, 2)
    return ".".join(map(str, (first, numbers[0] - 40 * first, *numbers[1:])))


class PrincipalRules:
    """ssl.principal.mapping.rules: the first rule whose pattern matches the whole subject determines the name."""

    def __init__(self, text: str) -> None:
        """Parse the value of ssl.principal.mapping.rules. Raises SecurityError."""
        self._rules: list[tuple[Any, str, str]] = []  # pattern (None: the subject as it is), replacement, case
        at = 0
        while at < len(text):
            rule = _RULE.match(text, at)
            if rule is None or rule.end() == at:
                advice = (
                    "A rule is DEFAULT, or RULE:pattern/replacement/, optionally followed by L or U to change the case."
                )
                raise SecurityError(f"ssl.principal.mapping.rules: no rule begins at: {text[at:]}", advice)
            default, pattern, replacement, case = rule.groups()
            try:
                self._rules.append(
                    (None if default else java_patterns.compile_pattern(pattern), replacement or "", case or "")
                )
            except ValueError as error:
                raise SecurityError(f"ssl.principal.mapping.rules: {pattern} is invalid: {error}") from error
            at = rule.end()

    def principal(self, subject: str) -> str | None:
        """Map a certificate's subject DN to a principal name with the first matching rule; None if none matches."""
        for pattern, replacement, case in self._rules or [(None, "", "")]:
            if pattern is None:
                return subject
            if pattern.fullmatch(subject):
                name: str = pattern.sub(partial(java_patterns.expand_replacement, replacement), subject)
                return {"L": name.lower(), "U": name.upper()}.get(case, name)
        return None
