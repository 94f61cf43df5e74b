"""The output of ls, cat, find and tree in kafka-metadata-shell.sh."""

from collections.abc import Iterator, Mapping, Sequence

from kcli.server_files.metadata_node import Node
from kcli.text import java

GAP = 2  # between columns
MIN_COLUMN_WIDTH = 4


def listing(files: Sequence[str], directories: Sequence[tuple[str, Sequence[str]]], width: int) -> Iterator[str]:
    """The lines of ls: the names of files, then the directories with their contents.

    width  the screen width, for columns; 0 prints one name per line
    """
    yield from _columns(files, width)
    titled, first = bool(files) or len(directories) > 1, not files
    for name, names in directories:
        if names and titled:
            yield f"{name}:" if first else f"\n{name}:"
        first = False
        yield from _columns(names, width)


def value(leaf: str | float) -> str:
    return leaf if isinstance(leaf, str) else java.number(leaf)


def paths(start: str, node: Node) -> Iterator[str]:
    """Yield the lines of `find`: a path and all paths below it."""
    yield start
    if isinstance(node, Mapping):
        for name in sorted(node):
            yield from paths(f"{start}{name}" if start == "/" else f"{start}/{name}", node[name])


def tree(node: Node, depth: int = 0) -> Iterator[str]:
    """The lines of tree: names, with their values indented."""
    indent = "  " * depth
    if not isinstance(node, Mapping):
        yield indent + value(node)
        return
    for name in sorted(node):
        yield f"{indent}{name}:"
        yield from tree(node[name], depth + 1)


def data(node: Node) -> object:
    """A node as a JSON value."""
    return {name: data(node[name]) for name in sorted(node)} if isinstance(node, Mapping) else node


def _columns(names: Sequence[str], width: int) -> Iterator[str]:
    """Yield lines with the names in as many columns as fit, filled from top to bottom."""
    for count in range(min(width // MIN_COLUMN_WIDTH, len(names)), 1, -1):
        height = -(-len(names) // count)
        columns = [names[start : start + height] for start in range(0, len(names), height)]
        widths = [max(map(len, column)) + GAP for column in columns]
        if len(columns) == count and sum(widths) <= width:
            for row in range(height):
                cells = [
                    column[row].ljust(size) for column, size in zip(columns, widths, strict=True) if row < len(column)
                ]
                yield "".join(cells).rstrip()
            return
    yield from names
