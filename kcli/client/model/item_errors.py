"""Errors of individual groups, partitions and brokers: as text with one line for each reason, and as JSON data."""

import re
from collections.abc import Collection, Mapping

from kcli.client.model import TopicPartition
from kcli.client.model.groups import FailedItem
from kcli.errors import BrokerError, error_message, few_of

# Used instead of Kafka's messages, which claim more than is known, or mention only one group.
REASONS = {3: "does not exist", 5: "no leader", 15: "no coordinator", 69: "no such group"}
# If Apache Kafka denies an operation on the cluster, its message describes the request as a Java object.
JAVA_REQUEST = re.compile(r"Request Request\(.*\) (?=is not authorized|needs )")
Failed = (
    Mapping[FailedItem, BrokerError]
    | Mapping[TopicPartition, BrokerError]
    | Mapping[str, BrokerError]
    | Mapping[int, BrokerError]
)


def error_lines(failed: Failed) -> tuple[str, ...]:
    """Return a line for each distinct error, such as "orders-2, orders-5 and 17 more: no leader"."""
    names_by_reason: dict[str, list[str]] = {}
    for item, error in failed.items():
        has_standard_message = error.message == error_message(error.code) or item_name(item) in error.message
        reason = (REASONS.get(error.code) if has_standard_message else None) or short_reason(error.message)
        names_by_reason.setdefault(reason, []).append(item_name(item))
    return lines_by_reason(names_by_reason)


def unread_configs(errors: Mapping[str, BrokerError]) -> tuple[str, ...]:
    """Return a "Cannot show the configs of ..." line for each distinct error."""
    return tuple(f"Cannot show the configs of {line}" for line in error_lines(errors))


def short_reason(message: str) -> str:
    """An error's message for the end of a line: without its period, and without a Java object."""
    return without_java_object(message).rstrip(".")


def without_java_object(message: str) -> str:
    return JAVA_REQUEST.sub("The request ", message)


def lines_by_reason(names: Mapping[str, Collection[str]]) -> tuple[str, ...]:
    return tuple(f"{few_of(reason_names)}: {reason}" for reason, reason_names in names.items())


def item_name(item: FailedItem) -> str:
    """Return the display name of a partition (orders-2), a broker (broker 1) or a group for error messages."""
    return f"broker {item}" if isinstance(item, int) else str(item)


def errors_data(failed: Failed) -> list[dict[str, object]]:
    """Return the errors for --output json; fields that do not apply are null."""
    return [
        {
            "broker": item if isinstance(item, int) else None,
            "group": item if isinstance(item, str) else None,
            "topic": item.topic if isinstance(item, TopicPartition) else None,
            "partition": item.partition if isinstance(item, TopicPartition) else None,
            "error": error.name,
            "message": error.message,
        }
        for item, error in failed.items()
    ]
