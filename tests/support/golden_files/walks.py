"""Golden records for clusters: each call is repeated until it prints the recorded output.

`=== sh stop-broker N`, `start-broker N` and `fill TOPIC` (10 MB) act on the cluster. A --describe or --verify is
repeated until it prints the recorded output, since the ISR takes time to change; only the final output counts.
<logdir>/N is broker N's log directory; <placed> is a partition as replica placement assigns it.
"""

import re
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from tests.support.golden_files import records
from tests.support.waiting import until
from tests.support.workloads.clients import produce

PATIENCE_S = 30
VALUES = [b"%06d" % n + b"." * 10_000 for n in range(1000)]
REPEATED = ("--describe", "--verify")
LOG_DIR = re.compile(r"<(?:work|top)>/[^\"]*?(\d+)/data")
PLACED = re.compile(r"Leader: (\d+)\tReplicas: ([\d,]+)\tIsr: ([\d,]+)")
Actions = Mapping[str, Callable[[str], object]]


def play(steps: Sequence[records.Step], place: records.Place, run: records.Run, actions: Actions) -> int:
    """Run a record; return the number of its calls. Raises AssertionError if an output differs.

    actions  handlers for the commands of sh lines, besides fill
    """
    calls = 0
    for step in steps:
        if step.kind == "sh":
            word, subject = step.words.split()
            ({"fill": lambda topic: fill(place.bootstrap, topic)} | dict(actions))[word](subject)
        elif step.kind == "file":
            (place.work / step.words).write_bytes(step.stdin)
        else:
            calls += 1
            _call(step, place, run)
    return calls


def fill(bootstrap: str, topic: str) -> None:
    """Write enough data that a throttled reassignment takes a while."""
    sent = produce(bootstrap, topic, VALUES, config={"acks": "all"})
    assert not sent.errors, sent.errors


def _call(step: records.Step, place: records.Place, run: records.Run) -> None:
    differences = "the call has timed out"

    def is_settled() -> bool:
        nonlocal differences
        ((_, got),) = records.play([step], place, run)
        assert got
        got = replace(got, out=LOG_DIR.sub(r"<logdir>/\1", got.out))
        wrong = records.complaints(step, unplaced(step, got))
        differences = f"{'; '.join(wrong)}\n{got.out}{got.err}" if wrong else ""
        return not wrong or not any(word in step.words for word in REPEATED)

    # The differences say more than the timeout.
    with suppress(TimeoutError):
        until(is_settled, PATIENCE_S, step.words)
    assert not differences, f"{step.words}: {differences}"


def unplaced(step: records.Step, got: records.Printed) -> records.Printed:
    """Return the output with <placed> for partitions that have a valid initial placement.

    This applies only if the record uses that placeholder.
    """
    if not step.kafka or "<placed>" not in step.kafka.out:
        return got
    partitions = [(leader, replicas, isr) for leader, replicas, isr in PLACED.findall(got.out)]
    spread = set(Counter(leader for leader, _, _ in partitions).values())
    as_made = all(
        replicas.split(",")[0] == leader and isr == replicas and len({*replicas.split(",")}) == 3
        for leader, replicas, isr in partitions
    )
    return replace(got, out=PLACED.sub("<placed>", got.out)) if as_made and len(spread) == 1 else got
