"""KafkaAdmin finds its methods at run time, so this test checks them in place of mypy."""

import inspect
from annotationlib import Format

import pytest

from kcli.client.admin import Admin, KafkaAdmin
from kcli.client.connection import Connection

METHODS = sorted(name for interface in Admin.__bases__ for name in vars(interface) if not name.startswith("_"))


@pytest.mark.parametrize("name", METHODS)
def test_a_method_has_the_parameters_and_types_of_the_interface(name: str) -> None:
    function = getattr(KafkaAdmin(Connection((), {})), name).func
    method = getattr(Admin, name)
    # The interface imports most of its types only for the type checker.
    names = method.__globals__ | function.__globals__
    assert signature(function, names) == signature(method, names)


def signature(function, names):
    """Return a function's parameters after the first, and its return type. `names` resolves the annotations."""
    written = inspect.signature(function, annotation_format=Format.STRING)
    _, *parameters = written.parameters.values()
    typed = [parameter.replace(annotation=eval(parameter.annotation, names)) for parameter in parameters]
    return typed, eval(written.return_annotation, names)
