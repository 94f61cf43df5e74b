"""LeaderlessPartitions: the active controller logs which partitions lose their leader, and when they recover.

One event, such as a broker stopping, causes many changes, so the log line is delayed briefly to cover them all.
"""

import asyncio
import logging

from kcli_protocol.ids import NO_LEADER
from kcli_server.active_controller.controller import ActiveController
from kcli_server.metadata.controller.leaderless_partitions import explain_leaderless
from kcli_server.metadata.controller.unclean_recovery import PartitionKey
from kcli_server.metadata.delta import Delta
from kcli_server.metadata.image import Image
from kcli_server.model.name_summary import summarize_names

logger = logging.getLogger(__name__)

REPORT_DELAY_MS = 500


class LeaderlessPartitions:
    def __init__(self, controller: ActiveController) -> None:
        self._controller = controller
        self._reported: dict[PartitionKey, None] = {}
        self._changed: dict[PartitionKey, None] = {}
        self._timer: asyncio.TimerHandle | None = None

    def lead(self) -> None:
        """On becoming active, report all leaderless partitions, even if an earlier controller already did."""
        self.resign()
        for topic, index, partition in self._controller.image.all_partitions():
            if partition.leader == NO_LEADER:
                self._schedule_report((topic.topic_id, index))

    def resign(self) -> None:
        self._reported.clear()
        self._changed.clear()
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def published(self, delta: Delta, image: Image) -> None:
        """Schedule a report for partitions that lost or regained their leader in a committed metadata change."""
        if not self._controller.active:
            return
        for topic_id, indexes in delta.partitions_changed.items():
            topic = image.topic_of(topic_id)
            assert topic is not None, "a deleted topic has no changed partitions"
            for index in indexes:
                has_leader = topic.partitions[index].leader != NO_LEADER
                if has_leader == (bool(self._reported) and (topic_id, index) in self._reported):
                    self._schedule_report((topic_id, index))

    def _schedule_report(self, partition: PartitionKey) -> None:
        self._changed[partition] = None
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(REPORT_DELAY_MS / 1000, self._report)

    def _report(self) -> None:
        self._timer = None
        image, changed, self._changed = self._controller.image, self._changed, {}
        partitions = {tp: image.partition(*tp) for tp in changed}
        leaderless = {
            tp: None for tp, partition in partitions.items() if partition is not None and partition.leader == NO_LEADER
        }
        led = [tp for tp, partition in partitions.items() if partition is not None and tp not in leaderless]
        recovered = [
            f"{image.topic_names[topic_id]}-{index}" for topic_id, index in led if (topic_id, index) in self._reported
        ]
        for line in explain_leaderless(image, (tp for tp in leaderless if tp not in self._reported)):
            logger.warning("%s", line)
        if recovered:
            logger.info("there is a leader again for %s", summarize_names(recovered))
        self._reported = {tp: None for tp in self._reported if tp not in changed} | leaderless
