"""Log directories as the line of JSON that kafka-log-dirs.sh prints, and as tables."""

from collections.abc import Mapping, Sequence

import orjson

from kcli.client.model.moves import LogDirectory, StoredReplica
from kcli.commands.log_dirs.model import TopicSize
from kcli.errors import Failure, exception_class
from kcli.text.java import number_order, partition_order, set_order
from kcli.text.tables import is_on_terminal, table_text
from kcli.text.units import count_of, format_size

QUERYING = "Querying brokers for log directories information"
Directories = Mapping[int, Sequence[LogDirectory]]
UNKNOWN = "-"


def description(directories: Directories) -> str:
    """Format the output of kafka-log-dirs.sh --describe, in the iteration order of Java's hash maps."""
    ids = number_order(directories)
    document = {"brokers": [{"broker": id_, "logDirs": _kafka_data(directories[id_])} for id_ in ids], "version": 1}
    heading = f"Received log directory information from brokers {','.join(map(str, ids))}"
    return f"{heading}\n{orjson.dumps(document).decode()}\n"


def _kafka_data(directories: Sequence[LogDirectory]) -> list[dict[str, object]]:
    by_path = {directory.path: directory for directory in directories}
    return [
        {
            "partitions": _partitions(by_path[path].replicas),
            "error": exception_class(by_path[path].error_code) if by_path[path].error_code else None,
            "logDir": path,
        }
        for path in set_order(by_path)
    ]


def _partitions(replicas: Sequence[StoredReplica]) -> list[dict[str, object]]:
    by_key = {(replica.topic, replica.partition): replica for replica in replicas}
    return [
        {
            "partition": f"{replica.topic}-{replica.partition}",
            "size": replica.size,
            "offsetLag": replica.lag,
            "isFuture": replica.future,
        }
        for replica in map(by_key.__getitem__, partition_order(by_key))
    ]


def tables(topics: Sequence[TopicSize], directories: Directories) -> str:
    """Format a table of topics and a table of log directories. Names come last, since they may be long."""
    rows = [
        (
            format_size(topic.size),
            str(topic.replicas),
            format_size(topic.largest),
            str(topic.behind or UNKNOWN),
            topic.topic,
        )
        for topic in topics
    ]
    size, replicas = sum(topic.size for topic in topics), sum(topic.replicas for topic in topics)
    rows.append((format_size(size), str(replicas), "", "", f"({count_of(len(topics), 'topic')})"))
    topic_table = _table(("SIZE", "REPLICAS", "LARGEST", "BEHIND", "TOPIC"), rows)
    disks = [_disk(broker, directory) for broker, log_dirs in sorted(directories.items()) for directory in log_dirs]
    note = "SIZE counts all replicas.\n" if is_on_terminal() else ""
    return f"{topic_table}{note}\n{_table(('SIZE', 'REPLICAS', 'FREE', 'BROKER', 'DIRECTORY'), disks)}"


def _disk(broker: int, directory: LogDirectory) -> tuple[str, ...]:
    if directory.error_code:
        return UNKNOWN, UNKNOWN, UNKNOWN, str(broker), f"{directory.path} (offline)"
    free = UNKNOWN if directory.usable_bytes < 0 else format_size(directory.usable_bytes)
    size = sum(replica.size for replica in directory.replicas)
    return format_size(size), str(len(directory.replicas)), free, str(broker), directory.path


def _table(headings: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Format a table with all columns but the last right-aligned."""
    return table_text(headings, rows, right=range(len(headings) - 1))


def data(directories: Directories, unreachable: Mapping[int, Failure]) -> dict[str, object]:
    """Return the document for --output json."""
    return {
        "brokers": [
            {"broker": broker, "directories": [_directory_data(directory) for directory in log_dirs]}
            for broker, log_dirs in sorted(directories.items())
        ],
        "failed": [{"broker": broker, "message": failure.message} for broker, failure in unreachable.items()],
    }


def _directory_data(directory: LogDirectory) -> dict[str, object]:
    return {
        "path": directory.path,
        "offline": bool(directory.error_code),
        "totalBytes": None if directory.total_bytes < 0 else directory.total_bytes,
        "usableBytes": None if directory.usable_bytes < 0 else directory.usable_bytes,
        "replicas": [
            {
                "topic": replica.topic,
                "partition": replica.partition,
                "size": replica.size,
                "offsetLag": replica.lag,
                "future": replica.future,
            }
            for replica in directory.replicas
        ],
    }
