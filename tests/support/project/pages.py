"""The pages of the repository as a Markdown parser reads them: their links, anchors, code and texts in backquotes."""

import re
from collections import Counter
from collections.abc import Iterator
from functools import cache
from itertools import pairwise

from markdown_it import MarkdownIt
from markdown_it.token import Token

from tests.support import ROOT

PAGES = sorted([*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")])


@cache
def blocks(text: str) -> list[Token]:
    """The paragraphs, headings, table cells and other blocks of a page, in order."""
    return MarkdownIt().enable("table").parse(text)


def _spans(text: str) -> Iterator[Token]:
    for block in blocks(text):
        yield from block.children or ()


def links(text: str) -> list[str]:
    """The targets of links and pictures."""
    return [str(span.attrs[name]) for span in _spans(text) for name in ("href", "src") if name in span.attrs]


def quoted(text: str) -> list[str]:
    """Return the contents of inline code spans (backquotes), outside of code blocks."""
    return [span.content for span in _spans(text) if span.type == "code_inline"]


def code_blocks(text: str, *languages: str) -> list[str]:
    return [block.content for block in blocks(text) if block.type == "fence" and block.info in languages]


def named_files(text: str) -> dict[str, str]:
    """The code blocks that follow a line with a file name in backquotes and a colon, by that name."""
    return dict(re.findall(r"^`([\w.]+)`:\n\n```\w+\n(.*?)^```", text, re.MULTILINE | re.DOTALL))


def anchors(text: str) -> set[str]:
    """The anchors that GitHub gives to the headings. Headings with the same words are numbered."""
    counts: Counter[str] = Counter()
    for opening, heading in pairwise(blocks(text)):
        if opening.type == "heading_open":
            words = "".join(span.content for span in heading.children or ())
            counts[re.sub(r"[^\w -]", "", words.lower()).replace(" ", "-")] += 1
    return {f"{name}-{number}" if number else name for name, count in counts.items() for number in range(count)}
