"""The undo of a deletion recreates each topic with the configs that it had."""

from pathlib import Path
from random import Random

import pytest

from tests.support.fake_admin.world import Script, run
from tests.support.thorough import seeds

# Among them are values that are empty or false, that equal a default, and that contain separators.
VALUES = {
    "cleanup.policy": ["", "delete", "compact,delete"],
    "leader.replication.throttled.replicas": ["", "*", "0:1,1:1"],
    "follower.replication.throttled.replicas": ["", "0:1"],
    "retention.ms": ["-1", "0", "604800000"],
    "min.insync.replicas": ["1", "2"],
    "preallocate": ["false", "true"],
    "min.cleanable.dirty.ratio": ["0.0", "0.5"],
}


@pytest.mark.parametrize("seed", seeds(2, thorough=30))
def test_delete_and_undo_preserve_every_override(seed: int, tmp_path: Path) -> None:
    rng = Random(seed)
    overrides = {
        f"t{number}": {name: rng.choice(values) for name, values in VALUES.items() if rng.random() < 0.6}
        for number in range(20)
    }
    script = Script(tmp_path)
    script("broker 1 2\ndefault retention.ms=604800000 segment.ms=60000")
    world = script.world
    for name, configs in overrides.items():
        script(f"topic {name} 1:12:12 2:21:21")
        world.configs[name] = dict(configs)

    assert run(["topics", "--delete", "--topic", "t.*", "--yes"], world, tmp_path)[2] == 0
    assert not world.topics
    assert run(["topics", "undo", "--yes"], world, tmp_path)[2] == 0

    assert {name: world.configs[name] for name in world.topics} == overrides
