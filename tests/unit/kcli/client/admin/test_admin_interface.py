"""Every method of the Admin interface exists, with the same parameters."""

import importlib
import inspect
from typing import Any

import pytest

from kcli.client import admin as admin_client
from kcli.client.admin import admin_interface, kafka_admin
from kcli.client.connection import Connection

KEPT = {"within", "pause", "fail_over_quota"}  # what the connection itself does
CALLS = [name for name, value in vars(admin_interface.Admin).items() if inspect.isfunction(value) and name[0] != "_"]


def named(of: Any) -> list[tuple[str, Any, Any]]:
    return [
        (parameter.name, parameter.kind, parameter.default) for parameter in inspect.signature(of).parameters.values()
    ][1:]


def test_every_call_has_a_subject_and_no_other() -> None:
    assert {*CALLS} - KEPT == {*kafka_admin.SUBJECTS}
    assert sum(map(len, kafka_admin.CALLS.values())) == len(kafka_admin.SUBJECTS)


@pytest.mark.parametrize("call", sorted(kafka_admin.SUBJECTS))
def test_a_call_takes_what_the_port_says(call: str) -> None:
    function = getattr(importlib.import_module(f"kcli.client.admin.{kafka_admin.SUBJECTS[call]}"), call)
    assert named(function) == named(getattr(admin_interface.Admin, call))


def test_there_are_no_other_calls() -> None:
    kafka = admin_client.connect(Connection((("127.0.0.1", 1),), {}))
    with pytest.raises(AttributeError, match="the Admin port has no call list_topcis"):
        kafka.list_topcis  # type: ignore[attr-defined]  # noqa: B018
