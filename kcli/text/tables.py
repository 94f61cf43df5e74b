"""The tables that no tool of Kafka defines."""

from collections.abc import Sequence

ACTIVE = "*"


def columns(table: Sequence[Sequence[str]], headings: Sequence[str]) -> str:
    """A table without lines, with columns as narrow as possible."""
    import tabulate  # takes 15 ms

    defaults = tabulate.PRESERVE_WHITESPACE, tabulate.MIN_PADDING
    tabulate.PRESERVE_WHITESPACE, tabulate.MIN_PADDING = True, 0  # global to the process
    try:
        return tabulate.tabulate(table, headings, "plain", disable_numparse=True)
    finally:
        tabulate.PRESERVE_WHITESPACE, tabulate.MIN_PADDING = defaults
