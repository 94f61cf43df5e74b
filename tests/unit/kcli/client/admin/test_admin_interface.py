"""KafkaAdmin has the parameters and the default values of the Admin interface. mypy checks the types."""

import inspect
from typing import Any

import pytest

from kcli.client.admin import admin_interface, kafka_admin

KEPT = {"within", "pause", "fail_over_quota"}  # implemented by the connection itself
CALLS = [name for name, value in vars(admin_interface.Admin).items() if inspect.isfunction(value) and name[0] != "_"]


def parameters_of(of: Any) -> list[tuple[str, Any, Any]]:
    return [
        (parameter.name, parameter.kind, parameter.default) for parameter in inspect.signature(of).parameters.values()
    ][1:]


@pytest.mark.parametrize("call", sorted({*CALLS} - KEPT))
def test_kafka_admin_methods_have_the_same_parameters_as_the_admin_interface(call: str) -> None:
    function = vars(kafka_admin.KafkaAdmin)[call].load_function()
    assert (function.__name__, parameters_of(function)) == (call, parameters_of(getattr(admin_interface.Admin, call)))
