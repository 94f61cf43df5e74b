"""Timestamps that users type."""

from typing import NamedTuple


class TypedTimestamp(NamedTuple):
    """A timestamp that the user typed, in ms since 1970. Unless it `has_zone`, it was read as UTC.

    is_informal     whether it was typed informally, such as 07:00 or yesterday; a note then shows its date
    is_before_1970  an earlier time was typed, and `ms` is 0
    """

    ms: int
    has_zone: bool = True
    is_informal: bool = False
    is_before_1970: bool = False


class DoubtfulNumber(NamedTuple):
    """A warning, with advice, about a number that is unlikely to be a timestamp in epoch milliseconds."""

    message: str
    advice: str
