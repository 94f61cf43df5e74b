"""Selects the records of a search by their timestamps, and counts those that it leaves out."""

from kcli.text.units import count_of


class TimeFilter:
    """A time range, whose end is exclusive. A record without a timestamp is in no range.

    older    how many records were before the range. A search begins at the range's first record, so they were late
    untimed  how many records had no timestamp
    """

    def __init__(self, since_ms: int | None, until_ms: int | None) -> None:
        self._since_ms = since_ms or 0
        self._until_ms = until_ms
        self.older = 0
        self.untimed = 0

    def selects(self, timestamp_ms: int) -> bool:
        if timestamp_ms < 0:
            self.untimed += 1
            return False
        if timestamp_ms < self._since_ms:
            self.older += 1
            return False
        return self._until_ms is None or timestamp_ms < self._until_ms

    def notes(self) -> list[str]:
        """Return a sentence about the records that only their timestamps have excluded, if there are any."""
        amounts = []
        if self.older:
            amounts.append(f"{count_of(self.older, 'record')} with an older timestamp")
        if self.untimed:
            amounts.append(f"{count_of(self.untimed, 'record')} without a timestamp")
        return [f"The time range excludes {' and '.join(amounts)}."] if amounts else []
