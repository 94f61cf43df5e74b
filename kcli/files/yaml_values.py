"""Reads YAML as plain values: strings, numbers, lists and mappings, as in JSON.

Dates remain strings. Duplicate keys are rejected, and so are nested aliases that would expand a small file enormously.

Source: YAML 1.1, as PyYAML reads it.
"""

from collections.abc import Hashable
from typing import Any, NamedTuple

import yaml

MAX_VALUES = 1_000_000
MAX_CHARACTERS = 64 << 20
MAX_DEPTH = 50
MERGE = "tag:yaml.org,2002:merge"
TIMESTAMP = "tag:yaml.org,2002:timestamp"


class InvalidYaml(ValueError):
    """A mistake in a YAML text. `line` counts from 1, and is None if it is unknown."""

    def __init__(self, message: str, line: int | None = None) -> None:
        super().__init__(message)
        self.line = line


class Extent(NamedTuple):
    """The size of a YAML value with all aliases expanded. A scalar has depth 0."""

    values: int
    characters: int
    depth: int

    def check(self, line: int | None = None) -> None:
        """Check the number of values, the characters and the depth against their limits. Raises InvalidYaml."""
        if self.values > MAX_VALUES:
            raise InvalidYaml(f"it has more than {MAX_VALUES} values", line)
        if self.characters > MAX_CHARACTERS:
            raise InvalidYaml(f"with its aliases it has more than {MAX_CHARACTERS} characters", line)
        if self.depth > MAX_DEPTH:
            raise InvalidYaml("it is nested too deeply", line)


class _Loader(yaml.SafeLoader):
    yaml_implicit_resolvers = {  # noqa: RUF012  # as PyYAML has it
        first: [(tag, pattern) for tag, pattern in resolvers if tag != TIMESTAMP]
        for first, resolvers in yaml.SafeLoader.yaml_implicit_resolvers.items()
    }

    def construct_object(self, node: Any, deep: bool = False) -> Any:
        try:
            return super().construct_object(node, deep=deep)
        except InvalidYaml:
            raise
        except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
            # PyYAML raises these for values that do not have the form of their type: 0x_, !!int ''
            raise InvalidYaml(f"{node.value[:40]!r} cannot be read: {error}", node.start_mark.line + 1) from error

    def construct_mapping(self, node: Any, deep: bool = False) -> Any:
        names = set()
        for key, _ in node.value:
            if key.tag == MERGE:
                continue
            name = self.construct_object(key, deep=True)
            line = key.start_mark.line + 1
            if not isinstance(name, str):
                displayed_name = name if isinstance(name, Hashable) else key.id
                raise InvalidYaml(f"the name {displayed_name} is not a string: put it in quotes", line)
            if name in names:
                raise InvalidYaml(f"the name {name} occurs twice", line)
            names.add(name)
        return super().construct_mapping(node, deep)


def read_yaml(text: str) -> Any:
    """Parse a YAML text of limited size into plain values. Raises InvalidYaml."""
    try:
        value = yaml.load(text, _Loader)
        _check_size(value)
    except yaml.YAMLError as error:
        mark = getattr(error, "problem_mark", None)
        problem = getattr(error, "problem", None)
        raise InvalidYaml(f"this is not YAML: {problem or error}", mark.line + 1 if mark else None) from error
    except RecursionError as error:
        raise InvalidYaml("it is nested too deeply") from error
    return value


def compose_nodes(text: str) -> Any:
    """The YAML nodes of a text with their positions."""
    return yaml.compose(text, _Loader)


def value_of(node: Any) -> Any:
    return _Loader("").construct_object(node, deep=True)


def _check_size(value: Any) -> None:
    """Check that a value does not contain itself and is not too large, counting each use of an alias.

    Raises InvalidYaml.
    """
    extents: dict[int, Extent] = {}
    in_progress: set[int] = set()

    def extent(part: Any) -> Extent:
        if not isinstance(part, dict | list):
            return Extent(1, len(part) if isinstance(part, str | bytes) else 0, 0)
        if id(part) in in_progress:
            raise InvalidYaml("an alias refers to itself")
        if id(part) not in extents:
            in_progress.add(id(part))
            children = [*map(extent, part.values() if isinstance(part, dict) else part)]
            in_progress.remove(id(part))
            name_characters = sum(map(len, part)) if isinstance(part, dict) else 0
            extents[id(part)] = Extent(
                1 + sum(child.values for child in children),
                name_characters + sum(child.characters for child in children),
                max((child.depth + 1 for child in children), default=0),
            )
        return extents[id(part)]

    extent(value).check()
