"""Which topic names are valid, and which names collide.

Metrics replace `.` by `_`, so two names that differ only in that would have the same metrics. On file systems that
ignore case, as on macOS, two names that differ only in case would share a directory.
"""

import re

from kcli_protocol.errors import ErrorCode, Rejected

MAX_LENGTH = 249
_LEGAL = re.compile(r"[a-zA-Z0-9._-]+", re.ASCII)


def check(name: str) -> None:
    """Check that a topic can have this name. Raises Rejected(INVALID_TOPIC_EXCEPTION), with Kafka's message."""
    complaint = None
    if not name:
        complaint = "the empty string is not allowed"
    elif name in (".", ".."):
        complaint = f"'{name}' is not allowed"
    elif len(name) > MAX_LENGTH:
        complaint = f"the length of '{name}' is longer than the max allowed length {MAX_LENGTH}"
    elif not _LEGAL.fullmatch(name):
        complaint = f"'{name}' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'"
    if complaint:
        raise Rejected(ErrorCode.INVALID_TOPIC_EXCEPTION, f"Topic name is invalid: {complaint}")


def keys(name: str, *, ignores_case: bool = False) -> tuple[str, ...]:
    """Return normalized forms of a topic name.

    Two names collide, like `a.b` and `a_b`, if they share one of these forms.

    ignores_case  whether the file system ignores case
    """
    metric_key = (name.replace(".", "_"),) if "." in name or "_" in name else ()
    return (*metric_key, f"/{name.lower()}") if ignores_case else metric_key
