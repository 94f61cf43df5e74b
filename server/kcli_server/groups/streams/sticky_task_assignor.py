"""The sticky assignor of streams groups: which member runs which copies of which tasks.

Active tasks are distributed evenly. A member first keeps its active tasks, then gets tasks whose state it has as a
standby, as a warm-up, or on its disk; the remaining tasks go to the members with the fewest tasks. Standby copies go to
processes without a copy of the task: first to processes that have its state, then to the least loaded. With too few
processes there are fewer standby copies than requested.

Source: KIP-1071, KIP-441 (standby tasks); Apache Kafka's StickyTaskAssignor.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping
from heapq import heapify, heappop, heappush
from typing import NamedTuple

from kcli_server.groups.streams.tasks import Role, Task, TaskCopies, TaskCopy

# The assignor's name in configs and responses.
ASSIGNOR = "sticky"


class AssignorMember(NamedTuple):
    """A member as the assignor sees it.

    current_target  its target assignment so far
    task_offsets    the offsets of its local state for each task, including tasks that it does not run
    """

    process_id: str
    current_target: TaskCopies
    task_offsets: Mapping[Task, int] = {}


class SubtopologyTasks(NamedTuple):
    """The tasks of a subtopology. Only stateful tasks can have standby copies."""

    task_count: int
    is_stateful: bool


def assign_tasks(
    members: Mapping[str, AssignorMember], topology: Mapping[str, SubtopologyTasks], standby_count: int
) -> dict[str, TaskCopies]:
    """Assign the tasks of each subtopology to members, with `standby_count` standby copies of each stateful task."""
    if not members:
        return {}
    assignment = _TaskAssignment(members)
    assignment.assign_active([Task(id_, index) for id_, tasks in topology.items() for index in range(tasks.task_count)])
    process_count = len({member.process_id for member in members.values()})
    standby_count = min(standby_count, process_count - 1)
    if standby_count > 0:
        stateful = [
            Task(id_, index)
            for id_, tasks in topology.items()
            if tasks.is_stateful
            for index in range(tasks.task_count)
        ]
        assignment.assign_standbys(stateful, standby_count)
    return {member_id: frozenset(copies) for member_id, copies in assignment.copies.items()}


class _TaskAssignment:
    """An assignment of Streams tasks to members while it is being computed.

    copies             each member's tasks so far, each with its role: active, standby or warm-up
    processes          the processes that have a copy of each task
    previous_member_ids  the members that had each copy so far; state on a member's disk counts as a warm-up
    """

    def __init__(self, members: Mapping[str, AssignorMember]) -> None:
        self.members = {member_id: members[member_id] for member_id in sorted(members)}
        self.copies: dict[str, list[TaskCopy]] = {member_id: [] for member_id in self.members}
        self.processes: dict[Task, set[str]] = {}
        self.previous_member_ids: dict[TaskCopy, list[str]] = {}
        for member_id, member in self.members.items():
            for copy in member.current_target:
                self.previous_member_ids.setdefault(copy, []).append(member_id)
        reports = (
            (-offset, id_, task) for id_, member in members.items() for task, offset in member.task_offsets.items()
        )
        # The members with the most state come first.
        for _, member_id, task in sorted(reports):
            self.previous_member_ids.setdefault(TaskCopy(Role.WARMUP, task), []).append(member_id)

    def _assign(self, member_id: str, copy: TaskCopy) -> None:
        self.copies[member_id].append(copy)
        self.processes.setdefault(copy.task, set()).add(self.members[member_id].process_id)

    def _task_count(self, member_id: str) -> int:
        return len(self.copies[member_id])

    def assign_active(self, tasks: list[Task]) -> None:
        quota, remainder = divmod(len(tasks), len(self.members))
        unassigned = sorted(tasks, key=lambda task: (task.partition, task.subtopology))
        # Previous active tasks come first.
        for role in Role:
            still_unassigned = []
            for task in unassigned:
                previous_ids = self.previous_member_ids.get(TaskCopy(role, task), ())
                member_id = min(previous_ids, key=self._task_count, default=None)
                task_count = quota + 1 if member_id is None else self._task_count(member_id)
                if member_id is None or task_count > quota or (task_count == quota and not remainder):
                    still_unassigned.append(task)
                    continue
                remainder -= task_count == quota
                self._assign(member_id, TaskCopy(Role.ACTIVE, task))
            unassigned = still_unassigned
        self._assign_to_least_loaded(TaskCopy(Role.ACTIVE, task) for task in sorted(unassigned))

    def assign_standbys(self, tasks: list[Task], standby_count: int) -> None:
        """Give each task its standby copies. `standby_count` has to be less than the number of processes."""
        total = sum(map(len, self.copies.values())) + len(tasks) * standby_count
        max_per_member = -(-total // len(self.members))
        missing = Counter[Task]()
        for task in sorted(tasks, key=lambda task: (task.partition, task.subtopology), reverse=True):
            missing[task] = standby_count
            for member_id in [id_ for role in Role for id_ in self.previous_member_ids.get(TaskCopy(role, task), ())]:
                is_allowed = self._is_missing_in(self.members[member_id].process_id, TaskCopy(Role.STANDBY, task))
                if missing[task] and is_allowed and self._task_count(member_id) < max_per_member:
                    self._assign(member_id, TaskCopy(Role.STANDBY, task))
                    missing[task] -= 1
        copies = (TaskCopy(Role.STANDBY, task) for task in sorted(missing.elements()))
        self._assign_to_least_loaded(copies, self._is_missing_in)

    def _is_missing_in(self, process_id: str, copy: TaskCopy) -> bool:
        return process_id not in self.processes[copy.task]

    def _assign_to_least_loaded(
        self, copies: Iterable[TaskCopy], is_allowed: Callable[[str, TaskCopy], bool] = lambda process_id, copy: True
    ) -> None:
        """Assign each copy to the member with the fewest tasks, breaking ties by the least loaded process.

        `is_allowed` says whether a process may get a copy; every copy must be allowed in at least one process.
        """
        # Each process has a heap of its members, ordered by their number of tasks.
        members_by_process: dict[str, list[tuple[int, str]]] = {}
        for member_id, member in self.members.items():
            members_by_process.setdefault(member.process_id, []).append((self._task_count(member_id), member_id))
        for counts in members_by_process.values():
            heapify(counts)

        def load(process_id: str) -> tuple[int, float, str]:
            counts = members_by_process[process_id]
            return counts[0][0], sum(count for count, _ in counts) / len(counts), process_id

        loads = [load(process_id) for process_id in members_by_process]
        heapify(loads)
        for copy in copies:
            skipped = []
            while not is_allowed(loads[0][2], copy):
                skipped.append(heappop(loads))
            process_id = heappop(loads)[2]
            count, member_id = heappop(members_by_process[process_id])
            self._assign(member_id, copy)
            heappush(members_by_process[process_id], (count + 1, member_id))
            for process_load in (*skipped, load(process_id)):
                heappush(loads, process_load)
