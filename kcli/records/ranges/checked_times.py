"""Checks a reader's lookups by time for which a broker has found no record."""

from collections.abc import Mapping
from contextlib import ExitStack
from functools import cached_property
from typing import TYPE_CHECKING

from kcli.client.connection import Connection
from kcli.client.model import TopicPartition
from kcli.records.ranges.offset_range import END_OF_TIME_MS

if TYPE_CHECKING:
    from kcli.client.admin import Admin


class TimeCheck:
    """Connects when it is first needed, which most lookups never do. Call `close` at the end."""

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._stack = ExitStack()

    def offsets(
        self, times: Mapping[TopicPartition, int], ends: Mapping[TopicPartition, int] | None
    ) -> dict[TopicPartition, int]:
        """Return the right answers where brokers have answered -1. Raises Failure.

        ends  the end offsets from before the lookup, if they are known
        """
        unchecked = {
            partition: time_ms
            for partition, time_ms in times.items()
            if time_ms < END_OF_TIME_MS and (ends is None or ends[partition] > 0)
        }
        offsets = dict.fromkeys(times, -1)
        if unchecked:
            from kcli.client.admin.time_lookup import PROOF_BYTES, check_no_record  # slow to import
            from kcli.client.model.results import require_all

            records = require_all(check_no_record(self._admin, unchecked, ends=ends, proof_bytes=PROOF_BYTES))
            offsets |= {partition: record.offset for partition, record in records.items()}
        return offsets

    def close(self) -> None:
        self._stack.close()

    @cached_property
    def _admin(self) -> Admin:
        from kcli.client.admin.kafka_admin import connect  # slow to import

        return self._stack.enter_context(connect(self._connection))
