"""The regular expressions that Apache Kafka's brokers accept: RE2, which matches in linear time.

Kafka uses RE2/J. This module uses Google's RE2, which has the same syntax but other error messages, so they are
translated. Import it only where expressions are matched, as the library takes 20 ms to import.

Source: https://github.com/google/re2/wiki/Syntax; com.google.re2j 1.8, Parser.java.
"""

import re
from collections import Counter
from collections.abc import Iterable

import re2

MAX_LENGTH = 1 << 20
# Prefixes of RE2's error messages, mapped to the messages of RE2/J. The first match wins.
WORDS = {
    "missing )": "missing closing )",
    "unexpected )": "regexp/syntax: internal error",
    "missing ]": "missing closing ]",
    "invalid perl operator: (?<": "invalid named capture",
    "invalid perl operator": "invalid or unsupported Perl syntax",
    "invalid named capture": "invalid named capture",
    "no argument for repetition": "missing argument to repetition operator",
    "bad repetition": "invalid nested repetition operator",
    "invalid repetition size": "invalid repeat count",
    "trailing \\": "trailing backslash at end of expression",
    "pattern too large": "expression too large",
}
GROUP_NAME = re.compile(r"\(\?P?<(\w+)>")
ONE_BYTE = re.compile(r"(?<!\\)(?:\\\\)*\\C")  # RE2/J does not support it


class Regex:
    """A compiled regular expression."""

    def __init__(self, text: str) -> None:
        """Compile the pattern. Raises ValueError, with the message of RE2/J."""
        if len(text) > MAX_LENGTH:
            raise ValueError("expression too large")
        options = re2.Options()
        options.log_errors = False
        try:
            self._regexp = re2.compile(text.encode(errors="replace"), options)
        except re2.error as error:
            raise ValueError(_re2j_message(error.args[0].decode(errors="replace"))) from error
        if ONE_BYTE.search(text):
            raise ValueError("invalid escape sequence")
        if max(Counter(GROUP_NAME.findall(text)).values(), default=0) > 1:
            raise ValueError("duplicate capture group name")

    def matching(self, names: Iterable[str]) -> list[str]:
        """The names that match the whole expression."""
        fullmatch = self._regexp.fullmatch
        return [name for name in names if fullmatch(name.encode(errors="replace")) is not None]


def _re2j_message(message: str) -> str:
    for prefix, translated in WORDS.items():
        if message.startswith(prefix):
            return translated
    return message.partition(":")[0]


def regex_error(text: str) -> str | None:
    """Return RE2/J's error message for a regular expression, or None if it is valid."""
    try:
        Regex(text)
    except ValueError as error:
        return str(error)
    return None
