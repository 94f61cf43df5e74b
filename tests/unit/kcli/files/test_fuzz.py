"""Documents with random mistakes are either read or rejected with a clear error."""

import contextlib
import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from kcli.commands.leader_election import plan as elections
from kcli.commands.reassign_partitions.plan_files import read_plan
from kcli.errors import Failure
from kcli.files import documents
from kcli.monitor import alerting
from kcli.reassignments.runs.policy import read_rules
from kcli.topics.plan import offsets
from tests.support.thorough import seeds

PARTITIONS = [{"topic": "orders", "partition": 0}, {"topic": "größe", "partition": 12}]
READERS: dict[str, tuple[Any, Callable[[str], object]]] = {
    "reassignment": (
        {
            "version": 1,
            "partitions": [partition | {"replicas": [1, 2], "log_dirs": ["any", "/disk1"]} for partition in PARTITIONS],
        },
        read_plan,
    ),
    "delete-records": (
        {"version": 1, "partitions": [partition | {"offset": 9} for partition in PARTITIONS]},
        lambda path: offsets.offsets_in_document(documents.load(path, "delete-records")),
    ),
    "leader-election": (
        {"partitions": PARTITIONS},
        lambda path: elections.partitions_of(documents.load(path, "leader-election")),
    ),
    "placement-rules": (
        {"version": 1, "rules": [{"topics": "a.*", "brokers": [1], "replication_factor": 1, "leaders": [1]}]},
        read_rules,
    ),
    "alerts": (
        {
            "rules": [{"when": "lag", "above": 9, "group": "a.*"}],
            "command": ["mail"],
            "mail": {"from": "a@b", "to": ["c@d"]},
            "quiet": ["22:00-06:30"],
        },
        alerting.load_configs,
    ),
}
ODD = [None, True, -1, 2.5, 1e300, 1 << 70, "", "\x00", "\ud83d\ude00", "(", "*", [], [[]], {}, {"a": 1}, "22:00-22:00"]
PIECES = [
    "{",
    "}",
    "[",
    "]",
    ",",
    ":",
    '"',
    "\\",
    "\\ud83d",
    "NaN",
    "1e999",
    "9" * 5000,
    "\n",
    "\x00",
    "//",
    "-0",
    "0.0",
    "\ufeff",
]


def places(value: Any) -> list[tuple[Any, Any]]:
    """Return every location in a document as a (container, key or index) pair."""
    if not isinstance(value, dict | list):
        return []
    keys = list(value) if isinstance(value, dict) else list(range(len(value)))
    return [(value, key) for key in keys] + [place for key in keys for place in places(value[key])]


@pytest.mark.parametrize("kind", READERS)
@pytest.mark.parametrize("seed", seeds(2, thorough=5))
def test_mutated_document_is_loaded_or_rejected_with_a_clear_error(kind: str, seed: int, tmp_path: Path) -> None:
    rng, (sample, read) = random.Random(seed), READERS[kind]
    path = tmp_path / "x.json"
    path.write_text(json.dumps(sample))
    read(str(path))
    for _ in range(20):
        document = json.loads(json.dumps(sample))
        holder, key = rng.choice(places(document))
        holder[key] = rng.choice(ODD)
        text = json.dumps(document, ensure_ascii=rng.random() < 0.5)
        if rng.random() < 0.5:
            at = rng.randrange(len(text))
            text = text[:at] + rng.choice(PIECES) + text[at + rng.randint(0, 2) :]
        path.write_text(text, errors="surrogatepass")
        with contextlib.suppress(Failure):
            read(str(path))
