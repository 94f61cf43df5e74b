"""The offset store agrees with a plain list of commits, while several producers have transactions in each group."""

from itertools import product
from random import Random

import pytest

from kcli_server.groups.offset_records import OffsetCommitKey, OffsetCommitValue
from kcli_server.groups.offset_store import OffsetStore
from tests.support.thorough import seeds

KEYS = [*product("gh", "t", range(3))]
PRODUCERS = (1, 2, 3)
NO_PRODUCER = -1


@pytest.mark.parametrize("seed", seeds(5, thorough=100))
def test_the_last_stable_commit_counts_and_every_open_one_is_pending(seed: int) -> None:
    """KIP-447: a consumer that took a pending offset for stable would repeat the transaction's records."""
    rng = Random(seed)
    store = OffsetStore()
    # For each key, the offsets in the order of their commits, with the producer whose transaction is still open
    model: dict[tuple[str, str, int], dict[int, int]] = {key: {} for key in KEYS}

    def end_transaction(producer: int, commits: bool) -> None:
        store.on_transaction_end(producer, commits)
        for key, offsets in model.items():
            remaining = {offset: owner for offset, owner in offsets.items() if commits or owner != producer}
            model[key] = {offset: NO_PRODUCER if owner == producer else owner for offset, owner in remaining.items()}

    for step, event in enumerate(rng.choices(["commit", "end", "delete"], [12, 5, 1], k=200)):
        key = rng.choice(KEYS)
        if event == "commit":
            new_offset = rng.randrange(1 << 40)
            producer = model[key][new_offset] = rng.choice((NO_PRODUCER, *PRODUCERS))
            store.replay(OffsetCommitKey(*key), OffsetCommitValue(new_offset, "", 0), step, producer)
        elif event == "end":
            end_transaction(rng.choice(PRODUCERS), commits=rng.random() < 0.6)
        else:
            model[key].clear()
            store.replay(OffsetCommitKey(*key), None, step, NO_PRODUCER)
        for key, offsets in model.items():
            stable = [offset for offset, owner in offsets.items() if owner == NO_PRODUCER]
            stored = store.get_offset(*key)
            assert ([stored.offset] if stored else []) == stable[-1:]
            assert store.is_pending(*key) == (len(stable) < len(offsets))
