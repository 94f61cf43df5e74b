"""Constructors that store their arguments in attributes of the same names."""

from collections.abc import Sequence
from types import FunctionType
from typing import Any


def constructor(
    class_name: str, names: Sequence[str], defaults: Sequence[object], *, frozen: bool = False
) -> FunctionType:
    """Compile the `__init__` of a class with these fields. The defaults apply to the last fields.

    frozen  the class rejects assignments, so the constructor bypasses its `__setattr__`
    """
    assignment = "put(self, {0!r}, {0})" if frozen else "self.{0} = {0}"
    lines = [f"def __init__(self, {', '.join(names)}):", *map(assignment.format, names), "return"]
    namespace: dict[str, Any] = {"put": object.__setattr__}
    exec("\n ".join(lines), namespace)
    function: FunctionType = namespace["__init__"]
    function.__qualname__ = f"{class_name}.__init__"
    function.__defaults__ = tuple(defaults)
    return function
