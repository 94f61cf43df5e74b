"""The changelog offsets that a member reports for its stateful tasks: the restored offsets and the end offsets.

An offset is the sum over all changelogs of the task.
Source: KIP-1071.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages import streams_group_describe as describe_messages
from kcli_protocol.messages import streams_group_heartbeat as heartbeat_messages
from kcli_server.groups.streams.tasks import Task


class TaskOffsets(NamedTuple):
    offsets: Mapping[Task, int]
    end_offsets: Mapping[Task, int]

    def updated(
        self,
        offsets: Iterable[heartbeat_messages.TaskOffset] | None,
        end_offsets: Iterable[heartbeat_messages.TaskOffset] | None,
    ) -> TaskOffsets:
        """Return a copy with the task changelog offsets from a heartbeat; an argument of None changes nothing.

        Raises Rejected(INVALID_REQUEST).
        """
        return TaskOffsets(
            self.offsets if offsets is None else _by_task(offsets),
            self.end_offsets if end_offsets is None else _by_task(end_offsets),
        )


NO_OFFSETS = TaskOffsets({}, {})


def _by_task(entries: Iterable[heartbeat_messages.TaskOffset]) -> dict[Task, int]:
    offsets: dict[Task, int] = {}
    for entry in entries:
        task = Task(entry.subtopology_id, entry.partition)
        if task in offsets:
            message = (
                f"Task offsets contain a duplicate entry for subtopology {task.subtopology} and partition"
                f" {task.partition}."
            )
            raise Rejected(ErrorCode.INVALID_REQUEST, message)
        offsets[task] = entry.offset
    return offsets


def describe_offsets(offsets: Mapping[Task, int]) -> list[describe_messages.TaskOffset]:
    return [describe_messages.TaskOffset(*task, offset) for task, offset in sorted(offsets.items())]
