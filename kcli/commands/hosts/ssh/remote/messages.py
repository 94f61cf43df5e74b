"""The types of requests and responses."""

from typing import Any

MARK = "kcli> "  # prefixes each response, since a login shell may have printed something before it

Request = dict[str, Any]
Response = dict[str, Any]


class Rejection(Exception):
    """A request cannot be carried out. The message is shown to the user."""
