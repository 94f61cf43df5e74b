"""The sticky assignor: one active copy of each task, standby copies in other processes, and few moves."""

from collections import Counter
from random import Random

import pytest

from kcli_server.groups.streams.sticky_task_assignor import AssignorMember, SubtopologyTasks, assign_tasks
from kcli_server.groups.streams.tasks import NO_TASKS, Role, Task, TaskCopies
from tests.support.thorough import seeds

SOME = {"0": SubtopologyTasks(4, is_stateful=False), "1": SubtopologyTasks(4, is_stateful=True)}


def format_assignment(assignment: dict[str, TaskCopies]) -> dict[str, str]:
    """Format each member's tasks, with the prefix `a` for active and `s` for standby copies."""
    return {
        id_: " ".join(f"{'as'[role]}{task.subtopology}_{task.partition}" for role, task in sorted(copies))
        for id_, copies in assignment.items()
    }


def as_members(assignment: dict[str, TaskCopies], processes: dict[str, str]) -> dict[str, AssignorMember]:
    return {id_: AssignorMember(process, assignment.get(id_, NO_TASKS)) for id_, process in processes.items()}


def test_tasks_are_spread_over_the_processes() -> None:
    members = {
        "a": AssignorMember("p", NO_TASKS),
        "b": AssignorMember("p", NO_TASKS),
        "c": AssignorMember("q", NO_TASKS),
    }
    assert format_assignment(assign_tasks(members, {"0": SubtopologyTasks(2, is_stateful=False)}, 0)) == {
        "a": "a0_0",
        "b": "",
        "c": "a0_1",
    }


def test_standby_task_is_not_assigned_to_the_process_of_its_active_task() -> None:
    members = {"a": AssignorMember("p", NO_TASKS), "b": AssignorMember("q", NO_TASKS)}
    assert format_assignment(assign_tasks(members, {"0": SubtopologyTasks(2, is_stateful=True)}, 5)) == {
        "a": "a0_0 s0_1",
        "b": "a0_1 s0_0",
    }


def test_a_task_goes_to_the_member_with_the_most_of_its_state_on_disk() -> None:
    members = {
        "a": AssignorMember("p", NO_TASKS, {Task("0", 0): 10}),
        "b": AssignorMember("q", NO_TASKS, {Task("0", 0): 900, Task("gone", 0): 5}),
    }
    tasks = {"0": SubtopologyTasks(2, is_stateful=True)}
    assert format_assignment(assign_tasks(members, tasks, 0)) == {"a": "a0_1", "b": "a0_0"}


def test_a_task_moves_to_the_process_that_has_its_state() -> None:
    processes = {"a": "p", "b": "q", "c": "r"}
    before = assign_tasks(as_members({}, processes), {"0": SubtopologyTasks(3, is_stateful=True)}, 1)
    assert format_assignment(before) == {"a": "a0_0 s0_1 s0_2", "b": "a0_1 s0_0", "c": "a0_2"}
    remaining_processes = {id_: process for id_, process in processes.items() if id_ != "a"}
    assert format_assignment(
        assign_tasks(as_members(before, remaining_processes), {"0": SubtopologyTasks(3, is_stateful=True)}, 1)
    ) == {
        "b": "a0_0 a0_1 s0_2",
        "c": "a0_2 s0_0 s0_1",
    }


def test_new_member_takes_over_only_its_share_of_the_tasks() -> None:
    before = assign_tasks(as_members({}, {"a": "p", "b": "q"}), SOME, 0)
    after = assign_tasks(as_members(before, {"a": "p", "b": "q", "c": "r"}), SOME, 0)
    assert {id_: len(copies) for id_, copies in after.items()} == {"a": 3, "b": 3, "c": 2}
    assert after["a"] < before["a"]
    assert after["b"] < before["b"]


def test_no_members_or_no_tasks_give_an_empty_assignment() -> None:
    assert assign_tasks({}, SOME, 1) == {}
    assert assign_tasks({"a": AssignorMember("p", NO_TASKS)}, {}, 1) == {"a": NO_TASKS}


@pytest.mark.parametrize("seed", seeds(30, thorough=300))
def test_each_task_is_active_once_and_its_standbys_are_in_other_processes(seed: int) -> None:
    rng = Random(seed)
    topology = {
        str(id_): SubtopologyTasks(rng.randrange(1, 9), rng.random() < 0.6) for id_ in range(rng.randrange(1, 4))
    }
    standbys = rng.randrange(3)
    processes = {f"m{id_}": f"p{rng.randrange(4)}" for id_ in range(rng.randrange(1, 8))}
    assignment: dict[str, TaskCopies] = {}
    for _ in range(4):
        assignment = assign_tasks(as_members(assignment, processes), topology, standbys)
        assert_valid_assignment(assignment, processes, topology, standbys)
        assert {id_: actives(copies) for id_, copies in assignment.items()} == {
            id_: actives(copies)
            for id_, copies in assign_tasks(as_members(assignment, processes), topology, standbys).items()
        }, "a task moved for no reason"
        if len(processes) > 1 and rng.random() < 0.5:
            del processes[rng.choice(sorted(processes))]
        else:
            processes[f"n{rng.random()}"] = f"p{rng.randrange(4)}"


def actives(copies: TaskCopies) -> set[object]:
    return {task for role, task in copies if role is Role.ACTIVE}


def assert_valid_assignment(
    assignment: dict[str, TaskCopies], processes: dict[str, str], topology: dict[str, SubtopologyTasks], standbys: int
) -> None:
    active = Counter(task for copies in assignment.values() for role, task in copies if role is Role.ACTIVE)
    assert set(active.values()) == {1}
    assert Counter(task.subtopology for task in active) == {id_: work.task_count for id_, work in topology.items()}
    loads = [len(actives(copies)) for copies in assignment.values()]
    assert max(loads) - min(loads) <= 1
    where = Counter((processes[id_], task) for id_, copies in assignment.items() for _, task in copies)
    assert set(where.values()) == {1}, "two copies in one process"
    copies = Counter(task for _, task in where)
    other_processes = len(set(processes.values())) - 1
    for task, count in copies.items():
        assert count == 1 + (min(standbys, other_processes) if topology[task.subtopology].is_stateful else 0), task
