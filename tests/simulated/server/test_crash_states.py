"""Recovery from the disk states that a crash may leave; tests/sim/crash_states.py explains the method."""

import logging
from collections.abc import Iterator

import pytest

from tests.sim import compaction_states
from tests.sim.crash_states import live
from tests.support.thorough import FIRST_SEED, tries

TARGET_STATES, SHARDS = tries(300, thorough=2_500), tries(4, thorough=8)
TARGET_COMPACTION_STATES = tries(200, thorough=4_000)


@pytest.fixture(autouse=True)
def _quiet() -> Iterator[None]:
    logging.disable()
    yield
    logging.disable(logging.NOTSET)


@pytest.mark.parametrize("worker", range(SHARDS))
def test_a_log_recovers_from_every_crash(worker: int) -> None:
    """Failures include the seed; `python -m tests.sim.crash_states 10000` checks any number of disk states."""
    judged, seed = 0, FIRST_SEED + worker
    while judged < TARGET_STATES / SHARDS:
        judged += live(seed)
        seed += SHARDS
    assert judged >= TARGET_STATES / SHARDS


@pytest.mark.timeout(600)
def test_a_log_recovers_from_every_crash_while_it_is_compacted() -> None:
    judged, seed = 0, FIRST_SEED
    while judged < TARGET_COMPACTION_STATES:
        judged += compaction_states.live(seed)
        seed += 1
    assert judged >= TARGET_COMPACTION_STATES
