"""Patterns for JMX object names: `kafka.server:type=ReplicaManager,name=*Count`, `kafka.log:type=Log,*`.

Source: javax.management.ObjectName.
"""

from re import Pattern as Regex
from re import compile as compile_regex
from re import escape


class BadPattern(ValueError):
    """A pattern is invalid; the message is Java's."""


def _regex(glob: str) -> Regex[str]:
    return compile_regex(escape(glob).replace(r"\*", ".*").replace(r"\?", "."))


class Pattern:
    """A JMX object name pattern. Properties match in any order. With `,*`, an object may have further properties."""

    def __init__(self, text: str) -> None:
        """Parse a pattern of JMX object names. Raises BadPattern."""
        domain, colon, rest = text.partition(":")
        if not colon and "=" in domain:
            raise BadPattern("Domain part must be specified")
        if not rest:
            raise BadPattern("Key properties cannot be empty")
        self._domain = _regex(domain)
        parts = rest.split(",")
        self._open = "*" in parts
        self._properties: dict[str, Regex[str]] = {}
        for part in parts:
            name, equals, value = part.partition("=")
            if part == "*":
                continue
            if not equals or not name:
                raise BadPattern(f"Key properties cannot be empty: {part!r}" if not part else "Missing value")
            self._properties[name] = _regex(value)

    def matches(self, name: str) -> bool:
        return self._match(name, is_complete=True)

    def may_match(self, bean: str) -> bool:
        """Return whether this pattern could match a JMX object name starting with `bean` and with more properties."""
        return self._match(bean, is_complete=False)

    def _match(self, name: str, *, is_complete: bool) -> bool:
        domain, properties = _parsed(name)
        if not self._domain.fullmatch(domain) or any(
            not regex.fullmatch(properties[key]) for key, regex in self._properties.items() if key in properties
        ):
            return False
        if is_complete and not self._properties.keys() <= properties.keys():
            return False
        return self._open or properties.keys() <= self._properties.keys()


def _parsed(name: str) -> tuple[str, dict[str, str]]:
    domain, _, properties = name.partition(":")
    return domain, dict(part.partition("=")[::2] for part in properties.split(","))
