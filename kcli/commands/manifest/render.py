"""Renders manifest documents as YAML, with each resource on one line if it fits."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence

import yaml

from kcli.commands.manifest.plan.document import OneLine, Value
from kcli.manifests.kinds import KINDS
from kcli.manifests.model import Resource
from kcli.report import printable
from kcli.text.joining import join_lines
from kcli.text.units import count_of

WIDTH = 120
INDENT = "  "
# YAML requires the explicit key indicator (?) before a key with more bytes than this.
MAX_SIMPLE_KEY = 1000
# Strings that every YAML parser reads unchanged without quotes, even inside braces.
PLAIN = re.compile(r"[A-Za-z_][\w.*/+=@ -]*(?<! )|[0-9]+(?:[a-df-np-wyzA-DF-Z%][A-Za-z/]*)|[0-9.]+-IV[0-9]+", re.ASCII)
RESERVED = frozenset({"y", "n", "yes", "no", "on", "off", "true", "false", "null"})

# For --output yaml.
yaml.SafeDumper.add_representer(
    OneLine, lambda dumper, mapping: dumper.represent_mapping("tag:yaml.org,2002:map", mapping, flow_style=True)
)


def yaml_text(document: Mapping[str, Value], comments: Sequence[str] = ()) -> str:
    lines = [f"# {printable(comment)}" for comment in comments]
    for key, value in document.items():
        lines += _lines(key, value, "", may_be_one_line=key == "defaults")
    return join_lines(lines) + ("" if document else "{}\n")


def _lines(key: str, value: Value, indent: str, *, may_be_one_line: bool = True) -> Iterator[str]:
    name = _flow(key)
    if len(name.encode()) > MAX_SIMPLE_KEY:
        yield f"{indent}? {name}"
        name = ""
    is_collection = isinstance(value, Mapping | list) and bool(value) and not isinstance(value, OneLine)
    line = f"{indent}{name}: {_flow(value)}" if may_be_one_line or not is_collection else None
    if line is not None and (len(line) <= WIDTH or not is_collection):
        yield line
        return
    yield f"{indent}{name}:"
    if isinstance(value, Mapping):
        for child_key, child in value.items():
            yield from _lines(child_key, child, indent + INDENT)
    elif isinstance(value, list):
        yield from (f"{indent}{INDENT}- {_flow(item)}" for item in value)


def _flow(value: Value) -> str:
    if isinstance(value, str):
        is_plain = PLAIN.fullmatch(value) and value.lower() not in RESERVED
        return value if is_plain else _quoted(value)
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(item)}" for key, item in value.items()) + "}"
    if isinstance(value, Sequence):
        return f"[{', '.join(map(_flow, value))}]"
    return "null" if value is None else str(value).lower()


def _quoted(text: str) -> str:
    if '"' in text and text.isprintable():
        return "'" + text.replace("'", "''") + "'"
    escaped = text.replace("\\", "\\\\").replace('"', '\\"')
    return '"' + "".join(c if c.isprintable() else f"\\U{ord(c):08x}" for c in escaped) + '"'


def contents(resources: Mapping[Resource, Collection[str]]) -> str:
    """Summarize the resources by kind, such as "2 topics, 5 ACLs, 1 user"."""
    counts = (
        kind.count([fields for resource, fields in resources.items() if resource.section == section])
        for section, kind in KINDS.items()
    )
    return ", ".join(count_of(count, noun) for count, noun in counts if count) or "nothing"
