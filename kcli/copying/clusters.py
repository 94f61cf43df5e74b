"""The source and the target of a copy: their connections, their topics, and the journal that belongs to them."""

from collections.abc import Collection, Mapping
from contextlib import ExitStack

from kcli.client.consumer.truncation import LogPosition, LogTruncated, OlderLeader
from kcli.client.model import TopicPartition
from kcli.command_line import options
from kcli.copying import plan, render, topics
from kcli.copying.request import CopyRequest
from kcli.printing import print_message
from kcli.records.ranges.source import RangeSource
from kcli.records.resumable.run_journal import RunJournal
from kcli.records.resumable.target_writer import producer_configs


class CopyClusters:
    """Connects to both sides of a copy, and describes their topics. `stack` closes the connections. Raises Failure.

    partitions      the source partitions to copy
    sources         the source topics
    targets         the target topics that existed when the run began
    target_configs  the configs of each target topic, including the topics that the run has planned
    """

    def __init__(self, request: CopyRequest, stack: ExitStack) -> None:
        self._request = request
        source = request.source.connection
        target = request.target.connection
        self.source = stack.enter_context(RangeSource(source, committed=request.committed, notice=print_message))
        self.partitions = self.source.partitions(request.names, request.partitions)
        self.source_admin = stack.enter_context(options.open_admin(source))
        self.sources = topics.describe_sources(self.source_admin, request.names)
        with request.target.named_in_failures():
            self.producer_config = producer_configs(target.configs)
            self.target = stack.enter_context(RangeSource(target, committed=False, notice=print_message))
            self.target_admin = stack.enter_context(options.open_admin(target))
            self.targets = topics.describe_targets(self.target_admin, set(request.names.values()))
            self.target.partitions(self.targets.topics)
        self.target_configs = {name: self.targets.config_values(name) for name in self.targets.topics}
        if self.sources.cluster_id == self.targets.cluster_id:
            plan.reject_loops(self.sources.topics, self.targets.topics)

    def check_unchanged(
        self, read: Mapping[TopicPartition, LogPosition], written: Mapping[TopicPartition, LogPosition]
    ) -> None:
        """Raise Failure if the source or target was replaced or truncated since the copy's saved positions."""
        try:
            self.source.check_unchanged(read)
        except LogTruncated as truncation:
            truncation.advice = render.after_truncation(truncation.topic_partition, truncation.offset)
            raise
        except OlderLeader as failure:
            failure.advice = render.AFTER_OLDER_LEADER
            raise
        with topics.at_target(self._request.target):
            self.target.check_unchanged(written)

    def journal(self, targets: Collection[str]) -> RunJournal:
        """Return the journal of the copy to these target topics.

        It is keyed by cluster and topic ids, so any address of a cluster finds the same journal.
        """
        request = self._request
        pairs = [
            [source, str(self.source.topic_id(source)), target, str(self.target.topic_id(target))]
            for source, target in sorted(request.names.items())
            if target in targets
        ]
        clusters = [self.sources.cluster_id, self.targets.cluster_id]
        return RunJournal("copy", {"clusters": clusters, "topics": pairs, "selection": request.selection})
