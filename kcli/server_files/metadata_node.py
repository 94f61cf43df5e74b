"""A cluster's metadata as a tree of directories with values as leaves."""

from collections.abc import Callable, Iterator, Mapping
from typing import Union

Node = Union[str, float, "MetadataDirectory"]


class MetadataDirectory(Mapping[str, Node]):
    """A directory that creates its nodes on access, because most nodes of a large cluster are never read."""

    def __init__[T](self, items: Mapping[str, T], create_node: Callable[[T], Node]) -> None:
        self._items: Mapping[str, T] = items
        self._create_node: Callable[[T], Node] = create_node

    def __getitem__(self, name: str) -> Node:
        return self._create_node(self._items[name])

    def __iter__(self) -> Iterator[str]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)
