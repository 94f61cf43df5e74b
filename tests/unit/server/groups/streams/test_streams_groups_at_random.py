"""Random events in a streams group: no task runs twice at once, and finally all tasks run, evenly distributed."""

from contextlib import suppress
from random import Random

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.groups.group_configs import GroupConfig, StreamsConfig
from kcli_server.groups.streams.tasks import Role
from tests.support.thorough import seeds
from tests.unit.server.groups.streams.streams_group_simulation import StreamsGroupSimulation, StreamsThread

REMOVED = (ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.GROUP_ID_NOT_FOUND)
STEPS = 120


def poll_or_reset(sim: StreamsGroupSimulation, thread: StreamsThread, *, revoke: bool = True) -> None:
    """Send one heartbeat. A member that was removed drops its tasks and joins again with the next one."""
    try:
        sim.poll_thread(thread, revoke=revoke)
    except Rejected as e:
        if e.code not in REMOVED:
            raise
        thread.epoch, thread.owned, thread.assigned = 0, frozenset(), frozenset()


def assert_no_task_runs_twice(sim: StreamsGroupSimulation, when: str) -> None:
    """No task has two active copies, neither in the members nor in the state of the coordinator."""
    threads = sim.threads.values()
    active = [task for thread in threads for role, task in thread.owned if role is Role.ACTIVE]
    assert len(active) == len(set(active)), f"{when}: a task runs twice: {sim.running_tasks()}"
    copies = [(thread.process, task) for thread in threads for _, task in thread.owned]
    assert len(copies) == len(set(copies)), f"{when}: a process has a task twice: {sim.running_tasks()}"
    members = sim.streams_group.members.values()
    held = [(task, member.member_id) for member in members for _, task in (*member.assigned, *member.revoking)]
    assert sorted(held) == sorted((task, id_) for task, ids in sim.streams_group.task_holders.items() for id_ in ids), (
        when
    )


def random_thread(sim: StreamsGroupSimulation, rng: Random) -> StreamsThread:
    return sim.threads[rng.choice(sorted(sim.threads))]


def add_member(sim: StreamsGroupSimulation, rng: Random) -> None:
    if len(sim.threads) < 6:
        sim.ids += 1
        sim.threads[f"m{sim.ids}"] = StreamsThread(f"m{sim.ids}", f"p{rng.randrange(4)}")


def leave(sim: StreamsGroupSimulation, rng: Random) -> None:
    thread = random_thread(sim, rng)
    if len(sim.threads) > 1 and thread.name in sim.streams_group.members:
        sim.streams_heartbeat(thread.name, -1)
        del sim.threads[thread.name]


def crash(sim: StreamsGroupSimulation, rng: Random) -> None:
    """Stop members without a leave request: the coordinator notices when their session expires."""
    thread = random_thread(sim, rng)
    if len(sim.threads) > 1:
        del sim.threads[thread.name]
        for _ in range(rng.randrange(12)):
            for survivor in sim.threads.values():
                poll_or_reset(sim, survivor)
            sim.advance_ms(5_000)


def fail_over(sim: StreamsGroupSimulation, rng: Random) -> None:
    sim.restart()


def lose_an_append(sim: StreamsGroupSimulation, rng: Random) -> None:
    """The records of a heartbeat are not written, and its member gets no response."""
    sim.append_error = Rejected(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    with suppress(Rejected):
        poll_or_reset(sim, random_thread(sim, rng))
    sim.append_error = None


def send_heartbeat(sim: StreamsGroupSimulation, rng: Random) -> None:
    poll_or_reset(sim, random_thread(sim, rng), revoke=rng.random() < 0.7)


EVENTS = {add_member: 8, leave: 4, crash: 4, fail_over: 4, lose_an_append: 4, send_heartbeat: 76}


@pytest.mark.parametrize("seed", seeds(12, thorough=150))
def test_random_events_never_give_a_streams_task_two_owners_and_all_tasks_get_assigned(seed: int) -> None:
    rng = Random(seed)
    delays = {"initial_delay_ms": rng.choice([0, 3_000]), "assignment_ms": rng.choice([0, 1_000])}
    sim = StreamsGroupSimulation(
        GroupConfig(streams=StreamsConfig(**delays, standbys=rng.randrange(3))), lines=rng.randrange(1, 7)
    )
    poll_or_reset(sim, sim.threads.setdefault("m0", StreamsThread("m0", "p0")))
    for number in range(STEPS):
        (event,) = rng.choices(list(EVENTS), list(EVENTS.values()))
        event(sim, rng)
        assert_no_task_runs_twice(sim, f"seed {seed}, step {number}: after {event.__name__}")
        sim.advance_ms(rng.randrange(500))
    for _ in range(70):  # the sessions of crashed members expire, and the group becomes stable
        for thread in sim.threads.values():
            poll_or_reset(sim, thread)
        assert_no_task_runs_twice(sim, f"seed {seed}, at the end")
        sim.advance_ms(1_000)
    active = [[task for role, task in thread.owned if role is Role.ACTIVE] for thread in sim.threads.values()]
    assert sum(map(len, active)) == 2 * len(sim.topics["lines"].partitions), f"seed {seed}: {sim.running_tasks()}"
    assert max(map(len, active)) - min(map(len, active)) <= 1, f"seed {seed}: {sim.running_tasks()}"
    assert sim.streams_group.state_name == "Stable"
