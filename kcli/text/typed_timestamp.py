"""Timestamps that users type."""

from typing import NamedTuple


class TypedTimestamp(NamedTuple):
    """A timestamp that the user typed, in ms since 1970. Unless it `has_zone`, it was read as UTC."""

    ms: int
    has_zone: bool = True


class DoubtfulNumber(NamedTuple):
    """A number that is hardly meant as ms since 1970: which time it would be, and what was probably meant."""

    message: str
    advice: str
