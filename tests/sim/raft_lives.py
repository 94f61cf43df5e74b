"""Runs a simulated Raft quorum, first with faults and then without, checking invariants throughout."""

from tests.sim.raft_wire import GUSTY, STORM
from tests.sim.raft_world import World

MISFORTUNES = 90


def run_scenario(world: World) -> None:
    """Inject random faults, heal the quorum, and check that it converges. Raises AssertionError."""
    for _ in range(MISFORTUNES):
        world.run(world.now_ms + world.rng.randrange(world.weather.gap_ms))
        world.inject_random_event()
        if world.rng.random() < 0.3:
            world.judge_logs()
            world.judge_voters()
    world.heal()
    # Allow for the longest message delay, several election rounds, and time to fetch.
    times = world.weather.configs
    world.run(world.now_ms + world.weather.latest_ms + 4 * times.fetch_timeout_ms)
    for node in world.leading():
        world.append(node, 1)
    world.run(world.now_ms + 2 * times.fetch_timeout_ms)
    world.judge_logs()
    world.judge_voters()
    world.judge_end()


def play(seed: int) -> World:
    """Run the quorum scenario that the seed selects: static or dynamic voters, few or many faults."""
    weather = STORM if seed % 2 else GUSTY
    try:
        if seed % 3:
            voters = (3, 3, 5, 2, 4)[seed % 5]
            world = World(seed, weather, voters, seed % 2, snapshots=seed % 4 > 0, corruption=voters > 2)
        else:
            world = World(seed, weather, voters=1 + seed % 4, observers=2, dynamic=True)
        run_scenario(world)
    except BaseException as e:
        e.add_note(f"in the raft world of seed {seed}")
        raise
    return world
