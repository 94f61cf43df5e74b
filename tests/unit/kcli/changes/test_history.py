"""Which change is in effect after changes and undos in any order."""

import pytest

from kcli.changes.change_history import UndoneEntries, last_in_effect, last_is_undone
from kcli.changes.journal import ChangeEntry


def newest_first(text: str) -> list[ChangeEntry]:
    """Parse shorthand into journal entries. `a b -b`: the changes a and b, and an undo of b. `-b?`: outcome unknown.

    `-` is an undo by an early release, which did not record what it reverted.
    """
    entries = []
    for position, word in enumerate(text.split()):
        if word.startswith("-"):
            outcome = "unknown" if word.endswith("?") else "done"
            target = word[1:].removesuffix("?") or None
            entries.append(ChangeEntry(f"undo-{position}", "c", "", "undo", {}, undoes=target, outcome=outcome))
        else:
            entries.append(ChangeEntry(word, "c", "", "alter", {}))
    return entries[::-1]


@pytest.mark.parametrize(
    ("entries", "is_undone", "in_effect"),
    [
        ("", False, None),
        ("a b", False, "b"),
        ("a b -b", True, "a"),
        ("a b -b -a", True, None),
        ("a b -a", True, "b"),
        ("a b -b -undo-2", False, "b"),
        ("a b -b -undo-2 -undo-3", True, "a"),
        ("a b -", True, "a"),
        ("a b - -", False, "b"),
        ("a b -b c", False, "c"),
        ("a b -b?", False, "b"),
        ("a b -b? -b", True, "a"),
    ],
)
def test_an_undo_is_not_listed_as_a_change(entries: str, is_undone: bool, in_effect: str | None) -> None:
    change = last_in_effect(newest_first(entries))
    assert (last_is_undone(newest_first(entries)), change and change.id) == (is_undone, in_effect)


def test_change_counts_as_undone_only_if_its_undo_completed() -> None:
    undone = UndoneEntries()
    assert [entry.id for entry in newest_first("a b -a -b?") if undone.undo_of(entry)] == ["a"]
