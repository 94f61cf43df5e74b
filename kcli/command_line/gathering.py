"""The options of a command as one typed value, so that mypy checks every use of them.

    class CountRequest(NamedTuple):             # a field for each option, named as click names it
        topic: str | None
        exclude_internal: bool

    @options.output
    @options.gathered(request=CountRequest)     # the last decorator
    def command(admin: Admin, request: CountRequest) -> Report: ...

The class is a NamedTuple because `dataclasses` would slow down the start of every command.
"""

import functools
from collections.abc import Callable
from typing import Any, NamedTuple, TypeVar

from kcli.command_line import conventions, invocation

Result = TypeVar("Result")
# The attribute of a decorated function that holds its classes. A test uses it to compare all fields with their options.
GATHERED = "gathered_classes"


def gathered(**classes: type[NamedTuple]) -> Callable[[Callable[..., Result]], Callable[..., Result]]:
    """Return a decorator that bundles a command's option values into NamedTuples, one for each keyword argument.

    The instances are made in order, so a field of a later class may be the keyword of an earlier one. A field with
    a default needs no option, so commands can share a class even if some of them lack one of its options.
    The fields of `conventions.OWN_BEHAVIORS` are true for a line in kcli's own syntax.
    """

    def decorate(body: Callable[..., Result]) -> Callable[..., Result]:
        @functools.wraps(body)
        def with_instances(**arguments: Any) -> Result:
            for keyword, class_ in classes.items():
                values = class_._field_defaults | {
                    name: arguments.pop(name) for name in class_._fields if name in arguments
                }
                given = invocation.current().given
                values |= dict.fromkeys(conventions.OWN_BEHAVIORS, given.is_own_syntax)
                values["accepts_informal_time"] = not given.is_kafka_line
                arguments[keyword] = class_._make(values[name] for name in class_._fields)
            return body(**arguments)

        setattr(with_instances, GATHERED, classes | getattr(body, GATHERED, {}))
        return with_instances

    return decorate


def presented(body: Callable[..., Result]) -> Callable[..., Result]:
    """Pass the command line's Presentation to the body, as `presentation`."""

    @functools.wraps(body)
    def with_presentation(**arguments: Any) -> Result:
        return body(presentation=invocation.current().given.presentation, **arguments)

    return with_presentation


def as_typed(body: Callable[..., Result]) -> Callable[..., Result]:
    """Pass the GivenOptions to the body, as `given`: for a command that depends on their order or presence."""

    @functools.wraps(body)
    def with_given(**arguments: Any) -> Result:
        return body(given=invocation.current().given, **arguments)

    return with_given
