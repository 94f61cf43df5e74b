"""Parses reassignment and topics-to-move JSON documents that match their schemas."""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, Cordons, ReassignmentPlan, TargetReplicas
from kcli.errors import Failure

VERSION = 1


def parse_topics(document: Mapping[str, Any]) -> tuple[str, ...]:
    """The topics of a topics-to-move document. Raises Failure: a topic is repeated, or the version is not supported."""
    _check_version(document)
    topics = tuple(entry["topic"] for entry in document.get("topics", ()))
    reject_duplicates("List of topics to reassign", topics)
    return topics


def parse_plan(document: Mapping[str, Any]) -> ReassignmentPlan:
    """The plan of a reassignment document. Raises Failure."""
    _check_version(document)
    previous = document.get("former", {}).get("partitions", ())
    return ReassignmentPlan(
        parse_targets(document),
        document.get("cluster_id"),
        {TopicPartition(entry["topic"], entry["partition"]): tuple(entry["replicas"]) for entry in previous},
        parse_cordons(document.get("cordons", {})),
        topic_ids=document.get("topic_ids", {}),
        max_disk=document.get("max_disk"),
        demoted=tuple(document.get("demoted", ())),
    )


def parse_cordons(paths_by_broker: Mapping[str, Iterable[str]]) -> Cordons:
    return {int(broker): tuple(paths) for broker, paths in paths_by_broker.items()}


def cordons_document(cordons: Cordons) -> dict[str, list[str]]:
    return {str(broker): [*paths] for broker, paths in sorted(cordons.items())}


def parse_targets(document: Mapping[str, Any]) -> tuple[TargetReplicas, ...]:
    """Return the partitions of a document. Raises Failure if a partition's log_dirs and replicas differ in length."""
    return tuple(map(_parse_target, document.get("partitions", ())))


def _parse_target(entry: Mapping[str, Any]) -> TargetReplicas:
    replicas = tuple(entry["replicas"])
    log_dirs = tuple(entry["log_dirs"]) if "log_dirs" in entry else (ANY,) * len(replicas)
    if len(log_dirs) != len(replicas):
        raise Failure(
            f"Size of replicas list [{', '.join(map(str, replicas))}] is different from size of log dirs list "
            f"[{', '.join(log_dirs)}] for partition {entry['topic']}-{entry['partition']}"
        )
    return TargetReplicas(entry["topic"], entry["partition"], replicas, log_dirs)


def _check_version(document: Mapping[str, Any]) -> None:
    version = document.get("version", VERSION)
    if version != VERSION:
        raise Failure(f"Not supported version field value {version}", f"This kcli supports version {VERSION}.")


def reject_duplicates(label: str, values: Iterable[int | str]) -> None:
    """Raise Failure if a value is repeated."""
    repeated = sorted(str(value) for value, count in Counter(values).items() if count > 1)
    if repeated:
        raise Failure(f"{label} contains duplicate entries: [{', '.join(repeated)}]")
