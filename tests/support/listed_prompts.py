"""Reads the tables of prompts in the manual."""

import re
from typing import NamedTuple

from kcli.command_line.callers import Caller
from tests.support import ROOT

PAGE = ROOT / "docs" / "reference" / "conventions.md"
# For each section, the lowest caller that is asked, and what the others do unless the row says it.
SECTIONS = {
    "ask only if you type them": (Caller.PERSON, "proceed"),
    "also ask a script that captures their text": (Caller.SCRIPT, "proceed"),
    "ask every script on a terminal": (Caller.JSON_SCRIPT, "proceed"),
    "need a confirmation or `--yes`": (Caller.JSON_SCRIPT, "need `--yes`"),
    "also ask under the names of Kafka's scripts": (Caller.KAFKA_SCRIPT, "proceed"),
}
ROW = re.compile(r"\| ([^|]+) \| `kcli ([^`]+)` \|(?: needs (`--\w+`) \|)?")


class ListedPrompt(NamedTuple):
    change: str
    example: str
    asks: Caller
    lower_callers: str


def listed_prompts() -> list[ListedPrompt]:
    prompts = []
    for section in PAGE.read_text().split("\n#### Changes that ")[1:]:
        heading = section.partition("\n")[0]
        table = section.partition("---|\n")[2].partition("\n\n")[0]
        prompts += [_parse(row, *SECTIONS[heading]) for row in table.splitlines()]
    return prompts


def _parse(row: str, asks: Caller, lower_callers: str) -> ListedPrompt:
    match = ROW.fullmatch(row)
    assert match, f"This row of {PAGE.name} does not have the form of the others: {row}"
    change, example, option = match.groups()
    return ListedPrompt(change, example, asks, f"need {option}" if option else lower_callers)
