"""The types of requests and responses."""

from typing import Any

MARK = "kcli> "  # the beginning of a response: a login shell may have printed something before

Request = dict[str, Any]
Answer = dict[str, Any]


class Refusal(Exception):
    """A request cannot be carried out. The text is for the user."""
