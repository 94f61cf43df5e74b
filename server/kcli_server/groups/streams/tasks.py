"""The tasks of a topology, and the copies of them that members run.

A task is a subtopology for one partition of its input topics. Its active copy reads and writes. Standby copies keep the
task's state on other processes, which can take over. A warm-up copy restores the state before the active copy moves.
Source: KIP-1071, KIP-441.
"""

from collections.abc import Iterable
from enum import IntEnum
from typing import NamedTuple


class Role(IntEnum):
    ACTIVE = 0
    STANDBY = 1
    WARMUP = 2


class Task(NamedTuple):
    subtopology: str
    partition: int


class TaskCopy(NamedTuple):
    role: Role
    task: Task


TaskCopies = frozenset[TaskCopy]
NO_TASKS: TaskCopies = frozenset()


def by_subtopology(copies: Iterable[TaskCopy], role: Role) -> dict[str, list[int]]:
    """Group the partitions of the tasks with `role` by subtopology, with both sorted."""
    partitions: dict[str, list[int]] = {}
    for task in sorted(task for task_role, task in copies if task_role is role):
        partitions.setdefault(task.subtopology, []).append(task.partition)
    return partitions
