"""Reads large YAML files quickly, with the line of each value. All scalars stay text: a topic may be called `no`.

It builds the nodes from the events of libyaml, which takes a tenth of the time of PyYAML's own loader. Anchors, merge
keys and several documents in a file are supported.
"""

import os
from collections.abc import Iterator, Mapping

import yaml

from kcli.errors import Setup
from kcli.files import documents
from kcli.files.yaml_values import MAX_VALUES, InvalidYaml
from kcli.model.manifests import Node

MAX_BYTES = 32 << 20
MAX_DEPTH = 50
SUFFIXES = (".yaml", ".yml", ".json")
NULLS = frozenset({"", "~", "null", "Null", "NULL"})
MERGE_KEY = "<<"
STANDARD_INPUT = "-"
QUOTES_ADVICE = 'Put values in quotes that begin with @, *, ! or >, or that contain ${...}: "${NAME}".'


def files_of(path: str) -> list[str]:
    """A file itself, or the YAML files below a folder, sorted, without hidden ones. Raises Setup: there are none."""
    if not os.path.isdir(path):
        return [path]

    def refuse(error: OSError) -> None:
        raise Setup(f"Unable to read folder {error.filename}", f"{error.strerror}.")

    files = list[str]()
    for folder, subfolders, names in os.walk(path, onerror=refuse):
        subfolders[:] = [name for name in subfolders if not name.startswith(".")]
        files += [os.path.join(folder, name) for name in names if name.lower().endswith(SUFFIXES) and name[0] != "."]
    if not files:
        raise Setup(f"The folder {path} has no files that end in {', '.join(SUFFIXES)}")
    return sorted(files)


def read_text(path: str) -> tuple[str, str]:
    """The text of a file with its byte order mark, and its encoding. Raises Setup."""
    data = documents.read_bytes("/dev/stdin" if path == STANDARD_INPUT else path, MAX_BYTES, "50,000 topics take less.")
    try:
        return documents.decode_text(data)
    except ValueError as error:
        raise Setup(f"{path}, {error}", "Save it as UTF-8.") from error


def load(path: str) -> list[Node]:
    """The documents of a file, without empty ones. Raises Setup."""
    return parse(read_text(path)[0], path)


def parse(text: str, file: str) -> list[Node]:
    """The documents of a text, without empty ones. Raises Setup."""
    text = text.removeprefix("\ufeff")
    try:
        return _Builder(yaml.parse(text, getattr(yaml, "CBaseLoader", yaml.BaseLoader)), file).documents()
    except InvalidYaml as error:
        raise Setup(f"{file}, line {error.line}: {error}") from error
    except yaml.MarkedYAMLError as error:
        line = error.problem_mark.line if error.problem_mark else 0
        source = "".join(text.split("\n")[line : line + 1])
        advice = QUOTES_ADVICE if any(mark in source for mark in ("@", "*", "!", ">", "${")) else None
        advice = "Indent with blanks, not with tabs." if "\t" in source else advice
        advice = "Remove the lines with ```: they belong to a page about the file." if "```" in source else advice
        raise Setup(f"{file}, line {line + 1}: this is not YAML: {error.problem}", advice) from error
    except yaml.YAMLError as error:
        raise Setup(f"{file} is not YAML: it has control characters") from error


class _Builder:
    def __init__(self, events: Iterator[yaml.Event], file: str) -> None:
        self._events, self._file = events, file
        self._anchors: dict[str, tuple[Node, int]] = {}  # with the number of values in each
        self._count = 0  # of values; those of an anchor count each time that it is used

    def documents(self) -> list[Node]:
        starts = (event for event in self._events if isinstance(event, yaml.DocumentStartEvent))
        roots = [self._node(next(self._events), 0) for _ in starts]
        return [root for root in roots if root.value is not None]

    def _node(self, event: yaml.Event, depth: int) -> Node:
        line, count_before = _line(event), self._count
        self._count += 1
        if self._count > MAX_VALUES:
            raise InvalidYaml(f"it has more than {MAX_VALUES} values", line)
        if depth > MAX_DEPTH:
            raise InvalidYaml("it is nested too deeply", line)
        if isinstance(event, yaml.AliasEvent):
            return self._alias(str(event.anchor), line)
        assert isinstance(event, yaml.ScalarEvent | yaml.CollectionStartEvent)
        if event.tag and event.tag.startswith("!"):  # else `!orders` would be an empty value
            raise InvalidYaml("a value that begins with ! needs quotes", line)
        if isinstance(event, yaml.ScalarEvent):
            node = Node(None if not event.style and event.value in NULLS else event.value, self._file, line)
        elif isinstance(event, yaml.MappingStartEvent):
            node = Node(self._mapping(depth), self._file, line)
        else:
            node = Node(tuple(self._node(item, depth + 1) for item in self._children()), self._file, line)
        if event.anchor:
            self._anchors[event.anchor] = node, self._count - count_before
        return node

    def _alias(self, anchor: str, line: int) -> Node:
        if anchor not in self._anchors:
            raise InvalidYaml("an alias has no anchor; a value that begins with * needs quotes", line)
        node, count = self._anchors[anchor]
        self._count += count
        return node

    def _children(self) -> Iterator[yaml.Event]:
        """The first event of each item of the collection that has just begun."""
        while not isinstance(event := next(self._events), yaml.CollectionEndEvent):
            yield event

    def _mapping(self, depth: int) -> dict[str, Node]:
        """Each value gets the line of its name."""
        items, merged = dict[str, Node](), dict[str, Node]()
        for key in self._children():
            if not isinstance(key, yaml.ScalarEvent):
                raise InvalidYaml("a name has to be text; one with { or [ needs quotes", _line(key))
            value = self._node(next(self._events), depth + 1)
            if key.value == MERGE_KEY and not key.style:
                for source in value.value if isinstance(value.value, tuple) else (value,):
                    if not isinstance(source.value, Mapping):
                        raise InvalidYaml("only mappings can be merged with <<", _line(key))
                    merged = {**source.value, **merged}
            elif key.value in items:
                raise InvalidYaml(f"the name {key.value} occurs twice", _line(key))
            else:
                items[key.value] = Node(value.value, self._file, _line(key))
        return merged | items if merged else items


def _line(event: yaml.Event) -> int:
    return event.start_mark.line + 1 if event.start_mark else 0
