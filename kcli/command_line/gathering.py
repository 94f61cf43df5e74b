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
import importlib
from collections.abc import Callable
from typing import Any, NamedTuple, Protocol, TypeVar

from kcli.client.admin import Admin
from kcli.command_line import conventions, invocation
from kcli.command_line.declaration import DeclaredCommand, declared
from kcli.report import Report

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


class ChosenAction(Protocol):
    """Runs the action of the command line. `derived` has the fields of its request that the command computes."""

    def __call__(self, admin: Admin, /, **derived: object) -> Report: ...


def dispatched(body: Callable[..., Report]) -> Callable[..., Report]:
    """Decorate a command with actions. Its body gets `admin` and `action`, and does what all its actions share."""

    @functools.wraps(body)
    def with_action(admin: Admin, **values: Any) -> Report:
        command = declared(invocation.running_context())
        # If the usage rules allow a line without an action, it runs the first.
        name = values["action"] or next(iter(command.actions))

        def run(admin: Admin, /, **derived: object) -> Report:
            action = command.actions[name]
            parts = {field: class_ for field, class_ in action.parts.items() if field not in derived}
            request = gathered(**parts, request=action.request)(lambda request, **_: request)(**values, **derived)
            return action_function(command, name)(admin, request, invocation.current().given.presentation)

        return body(admin=admin, action=run)

    return with_action


def action_function(command: DeclaredCommand, action: str) -> Callable[..., Report]:
    """Import only this action's module, so that listing starts without the journal and the prompts."""
    module, _, name = command.actions[action].run.partition(".")
    function: Callable[..., Report] = getattr(importlib.import_module(f"{command.callback.__module__}.{module}"), name)
    return function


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
