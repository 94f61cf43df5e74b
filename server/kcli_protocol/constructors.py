"""Constructors that store their arguments in attributes of the same names, made without compiling each of them.

Compiling one takes a tenth of a millisecond or more, and a node has some five hundred classes that need one. But two
constructors with the same number of arguments differ only in the names, so one is compiled, and the others are copies.
"""

from collections.abc import Sequence
from functools import cache
from types import CodeType, FunctionType


def constructor(
    class_name: str, names: Sequence[str], defaults: Sequence[object], *, frozen: bool = False
) -> FunctionType:
    """The `__init__` of a class with these fields. The defaults belong to the last ones.

    frozen  the class refuses assignments, so the constructor passes by its `__setattr__`
    """
    if frozen:
        code = _compile(names, "put(self, {0!r}, {0})")
    else:
        code = _template(len(names)).replace(co_names=tuple(names), co_varnames=("self", *names))
    named_code = code.replace(co_qualname=f"{class_name}.__init__")
    return FunctionType(named_code, {"put": object.__setattr__}, argdefs=tuple(defaults))


@cache
def _template(field_count: int) -> CodeType:
    return _compile([f"field_{number}" for number in range(field_count)], "self.{0} = {0}")


def _compile(names: Sequence[str], assignment: str) -> CodeType:
    lines = [f"def __init__(self, {', '.join(names)}):", *map(assignment.format, names), "return"]
    functions: dict[str, FunctionType] = {}
    exec("\n ".join(lines), {}, functions)
    return functions["__init__"].__code__
