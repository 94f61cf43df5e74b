"""What differs between two versions, and which of that is intended."""

import re
import tomllib
from collections.abc import Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from tests.campaigns.last_release.versions import Line, Parse, Parser
from tests.support import ROOT

ANOTHER_MEANING = "another meaning"
NEWLY_REJECTED = "newly rejected"
NEWLY_ACCEPTED = "newly accepted"
CRASH = "crash"
EXIT_CODE = "exit code"
PROMPTS = "prompts"
OUTPUT = "output"
FIGURES = "figures"
CHANGES = "changes"
END_STATE = "end state"
KINDS = (
    ANOTHER_MEANING,
    NEWLY_REJECTED,
    NEWLY_ACCEPTED,
    CRASH,
    EXIT_CODE,
    PROMPTS,
    OUTPUT,
    FIGURES,
    CHANGES,
    END_STATE,
)
NOTHING = "(nothing)"
INTENDED = Path(__file__).with_name("intended.toml")
UPGRADE_NOTES = ROOT / "CHANGELOG.md"


class Difference(NamedTuple):
    kind: str
    line: Line
    old: str
    new: str


class Intended(NamedTuple):
    """An entry of intended.toml, which describes the fields."""

    reason: str
    kinds: Sequence[str]
    line: str
    old: str = ""
    new: str = ""
    upgrade_note: str | None = None
    ignored: str | None = None

    def covers(self, difference: Difference) -> bool:
        if self.ignored and self._other_rows(difference.old) != self._other_rows(difference.new):
            return False
        texts = ((self.line, str(difference.line)), (self.old, difference.old), (self.new, difference.new))
        return difference.kind in self.kinds and all(re.search(pattern, text) for pattern, text in texts)

    def _other_rows(self, text: str) -> set[str]:
        return {re.sub(self.ignored, "", row) for row in text.split(" | ")} - {"", NOTHING}


def read_intended() -> list[Intended]:
    return [Intended(**entry) for entry in tomllib.loads(INTENDED.read_text()).get("difference", [])]


def missing_notes(entries: Sequence[Intended], release: str, notes: str) -> list[Intended]:
    """Return the entries whose words the upgrade notes lack, in their section for users of `release`."""
    section = notes.partition(f"### Upgrading from {release}\n")[2].partition("\n### ")[0].partition("\n## ")[0]
    return [entry for entry in entries if entry.upgrade_note and entry.upgrade_note not in " ".join(section.split())]


def compare_parses(old: Parser, new: Parser, lines: Sequence[Line]) -> Iterator[Difference]:
    with ThreadPoolExecutor() as pool:
        old_parses, new_parses = pool.map(lambda parser: parser.parse(lines), (old, new))
    for line in lines:
        if kind := kind_of_difference(old_parses[line], new_parses[line]):
            yield Difference(kind, line, str(old_parses[line]), str(new_parses[line]))


def kind_of_difference(old: Parse, new: Parse) -> str | None:
    if new.has_crashed and not old.has_crashed:
        return CRASH
    if old.meaning == new.meaning:
        return None
    if old.meaning is None:
        return NEWLY_ACCEPTED
    return NEWLY_REJECTED if new.meaning is None else ANOTHER_MEANING
