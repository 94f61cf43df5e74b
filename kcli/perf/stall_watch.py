"""Finds the stalls that a consumer's poll latency hides, because they end during the run or spare some partitions.

A healthy broker responds to a fetch within fetch.max.wait.ms, even without records. So a longer silence tells a stall
from a pause of the producers, and needs no timestamps of records.
"""

from collections.abc import Mapping

from kcli.client.model import TopicPartition
from kcli.perf.limits import STALL_MS

CHECK_INTERVAL_MS = 100.0  # a check passes over all partitions


class StallWatch:
    """Tracks for how long the partitions of a consumer have not been served. Times before `start_ms` do not count."""

    def __init__(self, start_ms: float, max_wait_ms: float) -> None:
        self.next_check_ms = start_ms
        self._max_wait_ms = max_wait_ms
        self._served_ms: dict[TopicPartition, float] = {}
        # The longest silence of each partition that has had no records since, and its progress at that time.
        self._silences: dict[TopicPartition, tuple[float, int]] = {}
        self._ended_ms = 0.0
        self._ongoing_ms = 0.0

    @property
    def longest_ms(self) -> float:
        """The longest silence that records have followed, or that continues, so that records may be waiting."""
        return max(self._ended_ms, self._ongoing_ms)

    def check(
        self, polled_ms: float, served_ms: Mapping[TopicPartition, float], progress: Mapping[TopicPartition, int]
    ) -> None:
        """Note the state of the consumer's partitions.

        polled_ms  when it last read its sockets; the time that it has spent on records since then is no silence
        served_ms  when a broker last served each partition
        progress   a number for each partition that changes with its records
        """
        self.next_check_ms = polled_ms + CHECK_INTERVAL_MS
        self._served_ms = {
            partition: max(time_ms, self._served_ms.get(partition, polled_ms))
            for partition, time_ms in served_ms.items()
        }
        for partition in self._silences.keys() & served_ms.keys():
            silence_ms, earlier_progress = self._silences[partition]
            if progress[partition] != earlier_progress:
                self._ended_ms = max(self._ended_ms, silence_ms)
                del self._silences[partition]
        self._ongoing_ms = 0.0
        for partition, time_ms in self._served_ms.items():
            if (silence_ms := polled_ms - time_ms - self._max_wait_ms) > STALL_MS:
                self._ongoing_ms = max(self._ongoing_ms, silence_ms)
                earlier_ms, _ = self._silences.get(partition, (0.0, 0))
                self._silences[partition] = max(earlier_ms, silence_ms), progress[partition]
