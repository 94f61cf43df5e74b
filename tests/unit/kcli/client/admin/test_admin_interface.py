"""KafkaAdmin finds its methods at run time, so this test checks them in place of mypy."""

import inspect

import pytest

from kcli.client.admin import Admin, KafkaAdmin
from kcli.client.connection import Connection

METHODS = sorted(name for interface in Admin.__bases__ for name in vars(interface) if not name.startswith("_"))


@pytest.mark.parametrize("name", METHODS)
def test_a_method_has_the_parameters_and_types_of_the_interface(name: str) -> None:
    function = getattr(KafkaAdmin(Connection((), {})), name).func
    declared = inspect.signature(getattr(Admin, name), locals=function.__globals__, eval_str=True)
    implemented = inspect.signature(function, eval_str=True)
    assert [*implemented.parameters.values()][1:] == [*declared.parameters.values()][1:]
    assert implemented.return_annotation == declared.return_annotation
