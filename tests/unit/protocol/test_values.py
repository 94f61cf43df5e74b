"""Classes made with `value_class` behave like frozen dataclasses."""

import pickle
from dataclasses import KW_ONLY, FrozenInstanceError, field, replace
from typing import ClassVar

import pytest

from kcli_protocol.records.control import EndTxn
from tests.support.frozen_values import unfrozen_value_class as value_class


@value_class
class Key:
    group: str


@value_class
class OtherKey(Key):
    pass


@value_class
class Credentials:
    user: str
    password: str = field(default="", repr=False)
    attempts: int = field(default=0, compare=False)


@value_class
class Tick:
    pass


def test_values_are_equal_if_their_classes_and_fields_are() -> None:
    assert len({Key("a"), Key("a"), Key("b"), OtherKey("a"), Tick(), Tick()}) == 4
    assert Key("a") != "a"
    assert Credentials("ann", "x", attempts=1) == Credentials("ann", "x", attempts=2) != Credentials("ann", "y")


def test_server_value_classes_are_frozen_under_test() -> None:
    with pytest.raises(FrozenInstanceError):
        EndTxn(commit=True, coordinator_epoch=0).commit = False


def test_field_with_repr_false_is_hidden_from_repr() -> None:
    assert repr(Credentials("ann", "secret")) == "Credentials(user='ann', attempts=0)"


def test_values_can_be_replaced_and_pickled() -> None:
    assert pickle.loads(pickle.dumps(replace(Credentials("ann", "x"), user="bob"))) == Credentials("bob", "x")


def test_value_class_decorator_does_not_overwrite_a_custom_repr() -> None:
    @value_class
    class Epoch:
        number: int

        def __repr__(self) -> str:
            return f"epoch {self.number}"

    assert repr(Epoch(3)) == "epoch 3"


def test_constructor_accepts_positional_keyword_and_default_arguments() -> None:
    @value_class
    class Range:
        most: ClassVar[int] = 9
        start: int
        end: int = 5

    assert [(span.start, span.end) for span in (Range(1), Range(1, 2), Range(end=4, start=3))] == [
        (1, 5),
        (1, 2),
        (3, 4),
    ]
    with pytest.raises(TypeError, match=r"Range.__init__\(\) missing 1 required positional argument: 'start'"):
        Range(end=1)


def test_constructor_honors_default_factory_kw_only_and_post_init() -> None:
    @value_class
    class Members:
        names: list[str] = field(default_factory=list)

    @value_class
    class Timeout:
        _: KW_ONLY
        ms: int

    @value_class
    class Offset:
        number: int

        def __post_init__(self) -> None:
            raise ValueError(self.number)

    assert Members().names is not Members().names
    with pytest.raises(TypeError, match="takes 1 positional argument"):
        Timeout(5)
    with pytest.raises(ValueError, match="-1"):
        Offset(-1)
