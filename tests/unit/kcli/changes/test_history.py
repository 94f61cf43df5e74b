"""Which change holds, after changes and undos in any order."""

import pytest

from kcli.changes.change_history import history_state
from kcli.changes.journal import Change


def journal(text: str) -> list[Change]:
    """`a b -b`: the changes a and b, and an undo of b. `-`: an undo of an older version, which does not say of what."""
    words = text.split()
    return [
        Change(
            f"undo-{at}" if word[0] == "-" else word,
            "c",
            "",
            "undo" if word[0] == "-" else "alter",
            {},
            None,
            word[1:] or None,
        )
        for at, word in enumerate(words)
    ]


@pytest.mark.parametrize(
    ("entries", "is_undone", "earlier"),
    [
        ("", False, None),
        ("a b", False, "b"),
        ("a b -b", True, "a"),
        ("a b -b -a", True, None),
        ("a b -a", True, "b"),
        ("a b -b -undo-2", False, "undo-3"),  # b holds again
        ("a b -b -undo-2 -undo-3", True, "a"),
        ("a b -", True, "a"),
        ("a b - -", False, "undo-3"),
        ("a b -b c", False, "c"),
    ],
)
def test_an_undo_is_not_listed_as_a_change(entries: str, is_undone: bool, earlier: str | None) -> None:
    state = history_state(journal(entries))
    assert (state.last_is_undone, state.in_effect) == (is_undone, earlier)
