"""A clock for commands that never waits: a sleep advances it, and the simulated cluster follows."""

import ctypes
import mmap
import selectors
import time
from contextlib import contextmanager

real_time_s = time.monotonic
# An event loop that gets no events for PATIENCE_S while the cluster is idle skips ahead by up to IDLE_SKIP_S.
PATIENCE_S = 0.02
IDLE_SKIP_S = 0.5


class _Shared(ctypes.Structure):
    _fields_ = (("skipped_s", ctypes.c_double), ("is_cluster_busy", ctypes.c_bool))


class SkippingClock:
    """A clock whose skipped time is shared with the processes forked from this one."""

    def __init__(self) -> None:
        self.detach()

    def install(self) -> None:
        """Patch the `time` module. Call this before importing kcli, which binds those functions as defaults."""
        time.monotonic = lambda: real_time_s() + self.skipped_s
        time.sleep = self.skip
        selectors.DefaultSelector = _SkippingSelector

    def detach(self) -> None:
        """Stop sharing with the parent process."""
        self._shared = _Shared.from_buffer(mmap.mmap(-1, ctypes.sizeof(_Shared)))

    @property
    def skipped_s(self) -> float:
        return self._shared.skipped_s

    def skip(self, seconds: float) -> None:
        self._shared.skipped_s += seconds

    def skip_if_idle(self, seconds: float) -> None:
        if not self._shared.is_cluster_busy:
            self.skip(seconds)

    @contextmanager
    def serving(self):
        """Mark the cluster as busy, so that a command that waits for a response skips no time."""
        was_busy = self._shared.is_cluster_busy
        self._shared.is_cluster_busy = True
        try:
            yield
        finally:
            self._shared.is_cluster_busy = was_busy


class _SkippingSelector(selectors.DefaultSelector):
    """A selector that skips idle time, for producers and consumers, which wait for their timeouts in an event loop."""

    def select(self, timeout=None):
        if timeout is None or timeout <= PATIENCE_S:
            return super().select(timeout)
        events = super().select(PATIENCE_S)
        if not events:
            CLOCK.skip_if_idle(min(timeout - PATIENCE_S, IDLE_SKIP_S))
        return events


CLOCK = SkippingClock()
