"""The time of real commands on the model cluster. It passes only while a command sleeps, or the model plays a round."""

from contextlib import contextmanager
from unittest import mock

START_NS = 1_800_000_000 * 10**9


class ModelClock:
    """`pass_round` must advance the cluster by `round_s`. A sleep that reaches `deadline_s` fails the test."""

    def __init__(self, cluster, pass_round, round_s, deadline_s=0):
        self.deadline_s = deadline_s
        self._cluster = cluster
        self._pass_round = pass_round
        self._round_s = round_s
        self._slept_until_s = 0.0

    @contextmanager
    def installed(self):
        with (
            mock.patch("time.sleep", self._sleep),
            mock.patch("time.monotonic", self.now_s),
            mock.patch("time.time_ns", self._time_ns),
        ):
            yield

    def now_s(self):
        return max(self._slept_until_s, self._cluster.now_s)

    def _time_ns(self):
        return START_NS + int(self.now_s() * 10**9)

    def _sleep(self, seconds):
        end_s = self.now_s() + seconds
        assert end_s < self.deadline_s, "a command does not end"
        while self._cluster.now_s + self._round_s <= end_s:
            self._pass_round()
        self._slept_until_s = max(self._slept_until_s, end_s)
