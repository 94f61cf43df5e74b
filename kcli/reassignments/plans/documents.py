"""Parses reassignment and topics-to-move JSON documents, and checks them quickly against their schemas.

The quick checks return True only for documents that are valid. A schema takes seconds for a large document.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from typing import Any

from kcli.client.model import TopicPartition
from kcli.client.model.moves import ANY, STORED_CLAIM_FIELDS, Cordons, ReassignmentPlan, RunLimits, TargetReplicas
from kcli.errors import Failure

VERSION = 1
MAX_INT = (1 << 31) - 1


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


def is_valid_plan(document: Any) -> bool:
    """Return whether a reassignment JSON document is valid, quickly: 10 ms for 10,000 partitions."""
    return (
        type(document) is dict
        and type(document.get("version", VERSION)) is int
        and type(document.get("cluster_id", "")) is str
        and _are_valid_partitions(document.get("partitions", []))
        and _are_valid_cordons(document.get("cordons", {}))
        and _are_broker_ids(document.get("demoted", []))
        and _has_valid_limits(document)
        and (
            "former" not in document
            or (
                type(document["former"]) is dict
                and _are_valid_partitions(document["former"].get("partitions"))
                and type(document["former"].get("version", VERSION)) is int
            )
        )
    )


def is_valid_topics_document(document: Any) -> bool:
    """Return whether a topics-to-move JSON document is valid, without the slower JSON Schema validator."""
    return (
        type(document) is dict
        and type(document.get("version", VERSION)) is int
        and type(document.get("topics")) is list
        and all(
            type(entry) is dict and type(entry.get("topic")) is str and entry["topic"] != ""
            for entry in document["topics"]
        )
    )


def is_valid_journal_entry(document: Any) -> bool:
    """Return whether a reassignment journal entry is valid, without the slower JSON Schema validator."""
    return (
        type(document) is dict
        and type(document.get("cluster_id", 0)) in (str, type(None))
        and type(document.get("began")) is str
        and all(type(document.get(field, "")) is str for field in ("action", "planner"))
        and type(document.get("undoes", "")) in (str, type(None))
        and type(document.get("outcome", "")) in (str, type(None))
        and _has_valid_limits(document)
        and (type(document.get("throttle")) in (int, type(None)) or document["throttle"] == "auto")
        and all(_are_broker_ids(document.get(field, [])) for field in ("demoted", "ended"))
        and _are_valid_run_limits(document.get("limits", {}))
        and type(document.get("stop_requested", False)) is bool
        and type(document.get("claims", [])) is list
        and all(map(_is_valid_claim, document.get("claims", [])))
        and all(_are_valid_cordons(document.get(field, {})) for field in ("cordons", "former_cordons"))
        and all(
            type(part) is dict and part.get("version") == VERSION and _are_valid_partitions(part.get("partitions"))
            for part in (document.get("plan"), document.get("former"))
        )
    )


def _has_valid_limits(document: Mapping[str, Any]) -> bool:
    """Check a plan's `topic_ids` and `max_disk` fields."""
    topic_ids = document.get("topic_ids", {})
    max_disk = document.get("max_disk")
    return (
        type(topic_ids) is dict
        and all(type(topic_id) is str for topic_id in topic_ids.values())
        and (max_disk is None or (type(max_disk) in (int, float) and 0 < max_disk <= 1))
    )


def _are_valid_run_limits(limits: Any) -> bool:
    return type(limits) is dict and all(
        type(value) is RunLimits.__annotations__.get(name) for name, value in limits.items()
    )


def _is_valid_claim(claim: Any) -> bool:
    return (
        type(claim) is dict
        and all(type(claim.get(field)) is str for field in ("name", "config"))
        and (claim.get("kind") == "topic" or (claim.get("kind") == "broker" and claim["name"].isdecimal()))
        and all(type(claim.get(field)) in (str, type(None)) for field in STORED_CLAIM_FIELDS)
    )


def _are_broker_ids(brokers: Any) -> bool:
    return type(brokers) is list and all(type(broker) is int for broker in brokers)


def _are_valid_cordons(cordons: Any) -> bool:
    return type(cordons) is dict and all(
        broker.isascii() and broker.isdigit() and type(paths) is list and all(type(path) is str for path in paths)
        for broker, paths in cordons.items()
    )


def _are_valid_partitions(partitions: Any) -> bool:
    return type(partitions) is list and all(map(is_valid_partition, partitions))


def is_valid_partition(entry: Any) -> bool:
    """Return whether one item of a reassignment document's "partitions" list has valid fields."""
    return (
        type(entry) is dict
        and type(entry.get("topic")) is str
        and entry["topic"] != ""
        and type(entry.get("partition")) is int
        and 0 <= entry["partition"] <= MAX_INT
        and type(entry.get("replicas")) is list
        and all(type(broker) is int and 0 <= broker <= MAX_INT for broker in entry["replicas"])
        and type(entry.get("log_dirs", [])) is list
        and all(type(path) is str and path for path in entry.get("log_dirs", []))
    )
