"""The types of requests and responses."""

from typing import Any

MARK = "kcli> "  # prefixes each response, since a login shell may have printed something before it

Request = dict[str, Any]
Response = dict[str, Any]


class Rejection(Exception):
    """Raised when kcli's agent on a remote host cannot carry out a request. The user sees the message."""
