"""The coordinator partition of a group or transactional id: Kafka's rule, and the rule of kcli 0.1."""

from random import Random

import pytest

from kcli_protocol.hashing import java_hash, partition_for
from kcli_server.model.coordinator_partitions import counterpart, previous_partition_for

SMALLEST = "polygenelubricants"  # its hash is Integer.MIN_VALUE, which has no absolute value


@pytest.mark.parametrize(
    ("text", "number"),
    [
        ("", 0),
        ("test", 3556498),
        ("a-group", 1575452179),
        ("grüße", 98768023),
        ("\U0001d524", 1772431),
        ("orders", -1008770331),
        (SMALLEST, -(2**31)),
    ],
)
def test_java_hash_matches_string_hash_code(text: str, number: int) -> None:
    assert java_hash(text) == number


def test_kcli_0_1_coordinator_partition_differs_from_kafkas_only_for_negative_hashes() -> None:
    rng = Random(0)
    names = [
        "",
        SMALLEST,
        "orders",
        *("".join(rng.choices("abc-é\U0001d524", k=rng.randint(1, 20))) for _ in range(500)),
    ]
    moved = 0
    for partitions in (1, 2, 3, 7, 50, 64):
        for name in names:
            place, previous = partition_for(name, partitions), previous_partition_for(name, partitions)
            assert previous in (place, counterpart(place, partitions)), name
            assert previous == place or java_hash(name) < 0
            assert counterpart(counterpart(place, partitions), partitions) == place
            moved += previous != place
    assert moved > 500
