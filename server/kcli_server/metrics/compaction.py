"""Metrics of compaction: whether it keeps up, and logs that cannot be compacted."""

from collections import Counter
from collections.abc import Iterator

from kcli_server.log.log_manager import LogManager
from kcli_server.metrics.metric import Metric, Tags, gauge

CLEANING = "kafka.log:type=LogCleanerManager"


def metrics(logs: LogManager) -> Iterator[Metric]:
    cleaner = logs.cleaner
    yield gauge(
        f"{CLEANING},name=max-dirty-percent",
        "The highest dirty ratio of any compacted log.",
        round(cleaner.dirtiest * 100),
    )
    yield gauge(
        f"{CLEANING},name=time-since-last-run-ms",
        "Milliseconds since the last check for logs to compact.",
        cleaner.ms_since_check,
    )
    partitions = Counter[str]()
    size = Counter[str]()
    for log in logs:
        if cleaner.has_given_up(log):
            path = logs.dir_of(log).path
            partitions[path] += 1
            size[path] += log.size
    tags: dict[str, Tags] = {directory.path: (("logDirectory", directory.path),) for directory in logs.dirs}
    for name, help_, counts in (
        ("uncleanable-partitions-count", "Logs that cannot be compacted; the node's log has the reason.", partitions),
        ("uncleanable-bytes", "Their bytes.", size),
    ):
        yield Metric(f"{CLEANING},name={name}", help_, [(tags[path], counts[path]) for path in tags])
