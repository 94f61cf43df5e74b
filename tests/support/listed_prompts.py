"""Reads the two lists of prompts in the manual."""

import re
from typing import NamedTuple

from tests.support import ROOT

PAGE = ROOT / "docs" / "reference" / "conventions.md"
NEEDS_YES = {"ask": False, "need `--yes` where kcli cannot ask": True}
ROW = re.compile(r"\| ([^|]+) \| `kcli ([^`]+)` \|")


class ListedPrompt(NamedTuple):
    change: str
    example: str
    needs_yes: bool


def listed_prompts() -> list[ListedPrompt]:
    prompts = []
    for section in PAGE.read_text().split("\n#### Changes that ")[1:]:
        heading = section.partition("\n")[0]
        table = section.partition("---|\n")[2].partition("\n\n")[0]
        for row in table.splitlines():
            match = ROW.fullmatch(row)
            assert match, f"This row of {PAGE.name} does not have the form of the others: {row}"
            prompts.append(ListedPrompt(*match.groups(), NEEDS_YES[heading]))
    return prompts
