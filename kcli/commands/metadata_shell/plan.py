"""Finding nodes in the tree of metadata: paths from a working directory, globs, and completion.

A path is a tuple of names from the root. Globs are as in kafka-metadata-shell.sh: `*`, `?`, `{a,b}` and `\\`.
"""

import re
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kcli.server_files.metadata_node import MetadataDirectory, Node

Path = tuple[str, ...]


class Place(NamedTuple):
    path: Path
    node: Node

    @property
    def name(self) -> str:
        return self.path[-1] if self.path else "/"


def text(path: Path) -> str:
    return "/" + "/".join(path)


def find(root: MetadataDirectory, working: Path, typed: str) -> list[Place]:
    """The nodes that match a path or glob, by name."""
    places = [Place((), root)]
    for part in resolved(working, typed):
        pattern = _pattern(part)
        places = [
            Place((*place.path, name), place.node[name])
            for place in places
            if isinstance(place.node, Mapping)
            for name in _names(place.node, part, pattern)
        ]
    return places


def resolved(working: Path, typed: str) -> Path:
    """Resolve the path `typed` against the working directory, and return its components without `.` and `..`."""
    path: list[str] = [] if typed.startswith("/") else list(working)
    for part in typed.split("/"):
        if part == "..":
            del path[-1:]
        elif part not in ("", "."):
            path.append(part)
    return tuple(path)


def completions(root: MetadataDirectory, working: Path, typed: str) -> list[str]:
    """The paths that begin with `typed`; directories end with a slash."""
    before, slash, prefix = typed.rpartition("/")
    node: Node = root
    for part in resolved(working, before + slash):
        if not isinstance(node, Mapping) or part not in node:
            return []
        node = node[part]
    if not isinstance(node, Mapping):
        return []
    names = sorted(name for name in node if name.startswith(prefix))
    return [f"{before}{slash}{name}{'/' if isinstance(node[name], Mapping) else ''}" for name in names]


def _names(directory: MetadataDirectory, part: str, pattern: re.Pattern[str] | None) -> Iterator[str]:
    if pattern is None:
        return iter([part] if part in directory else [])
    return (name for name in sorted(directory) if pattern.fullmatch(name))


def _pattern(part: str) -> re.Pattern[str] | None:
    """Compile one path component as a glob. Returns None if it is to be matched literally: not a glob, or invalid."""
    expression, in_group, is_literal = "", False, True
    characters = iter(part)
    for character in characters:
        if character == "\\":
            expression += re.escape(next(characters, character))
        elif character == "{" and in_group:
            return None
        elif character in "*?{" or (in_group and character in ",}"):
            expression += {"*": ".*", "?": ".", "{": "(?:", ",": "|", "}": ")"}[character]
            in_group, is_literal = character in "{," or (in_group and character != "}"), False
        else:
            expression += re.escape(character)
    return None if is_literal or in_group else re.compile(expression, re.DOTALL)
