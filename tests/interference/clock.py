"""A clock for commands that waits for nothing: a sleep moves it forward, and the simulated cluster follows."""

import mmap
import struct
import time

real_time_s = time.monotonic
_SECONDS = struct.Struct("d")


class SkippingClock:
    """Processes that are forked from this one share the time that was skipped."""

    def __init__(self) -> None:
        self._skipped = mmap.mmap(-1, _SECONDS.size)

    def install(self) -> None:
        """Call this before kcli is imported, which takes the functions of `time` as its default ports."""
        time.monotonic = lambda: real_time_s() + self.skipped_s
        time.sleep = self._sleep

    def detach(self) -> None:
        """Stop sharing with the parent process."""
        self._skipped = mmap.mmap(-1, _SECONDS.size)

    @property
    def skipped_s(self) -> float:
        return _SECONDS.unpack_from(self._skipped)[0]

    def _sleep(self, seconds: float) -> None:
        _SECONDS.pack_into(self._skipped, 0, self.skipped_s + seconds)


CLOCK = SkippingClock()
