"""Values behave like frozen dataclasses."""

import pickle
from dataclasses import field, replace

from kcli_protocol.values import value_class


@value_class
class Key:
    group: str


@value_class
class OtherKey(Key):
    pass


@value_class
class Login:
    user: str
    password: str = field(default="", repr=False)
    attempts: int = field(default=0, compare=False)


@value_class
class Tick:
    pass


def test_values_are_equal_if_their_classes_and_fields_are() -> None:
    assert len({Key("a"), Key("a"), Key("b"), OtherKey("a"), Tick(), Tick()}) == 4
    assert Key("a") != "a"
    assert Login("ann", "x", attempts=1) == Login("ann", "x", attempts=2) != Login("ann", "y")


def test_a_secret_is_not_shown() -> None:
    assert repr(Login("ann", "secret")) == "Login(user='ann', attempts=0)"


def test_values_can_be_replaced_and_pickled() -> None:
    assert pickle.loads(pickle.dumps(replace(Login("ann", "x"), user="bob"))) == Login("bob", "x")


def test_a_class_keeps_its_own_methods() -> None:
    @value_class
    class Epoch:
        number: int

        def __repr__(self) -> str:
            return f"epoch {self.number}"

    assert repr(Epoch(3)) == "epoch 3"
