"""The results of ls, cat, find and tree as data for --output json."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from kcli.commands.metadata_shell import plan, render, syntax
from kcli.server_files.metadata_node import MetadataDirectory


def of(root: MetadataDirectory, words: Sequence[str]) -> dict[str, Any]:
    """Return the tree nodes that a shell command selects; empty for an invalid command or paths that do not exist."""
    try:
        name, targets = syntax.parse(words, typed=False)
    except syntax.InvalidCommand:
        return {"nodes": []}
    places = [place for target in targets or ["."] for place in plan.find(root, (), target)]
    return {"nodes": [node for place in places for node in _nodes(name, place)]}


def _nodes(name: str, place: plan.Place) -> Iterator[dict[str, Any]]:
    path, node = plan.text(place.path), place.node
    if name == "find":
        yield from ({"path": found_path} for found_path in render.paths(path, node))
    elif name == "tree":
        yield {"path": path, "tree": render.data(node)}
    elif name == "ls":
        yield {"path": path, "children": sorted(node) if isinstance(node, Mapping) else None}
    elif not isinstance(node, Mapping):
        yield {"path": path, "value": node}
