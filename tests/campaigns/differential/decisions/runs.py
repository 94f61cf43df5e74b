"""Plays the seeds of the controller or of the group coordinator, and reports the differences."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from itertools import islice
from typing import Any, NamedTuple

from kcli.printing import print_result
from tests.campaigns.differential.decisions import (
    controller_differences,
    controller_steps,
    group_differences,
    group_steps,
)
from tests.campaigns.differential.decisions.mismatches import KnownDifferences, known_case
from tests.campaigns.differential.decisions.oracle import Oracle, start_oracle

STEPS_PER_SEED = 200


class Component(NamedTuple):
    """A part of the server. `play` yields the steps of a seed, each of which has a `name` and `mismatches`."""

    oracle_class: str
    play: Callable[[Oracle, int], Iterator[Any]]
    known_differences: KnownDifferences


COMPONENTS = {
    "controller": Component(
        "org.apache.kafka.controller.ControllerOracle", controller_steps.play, controller_differences.KNOWN_DIFFERENCES
    ),
    "groups": Component(
        "org.apache.kafka.coordinator.group.GroupOracle", group_steps.play, group_differences.KNOWN_DIFFERENCES
    ),
}


def compare_decisions(name: str, seeds: Sequence[int], *, prints_steps: bool) -> bool:
    """Return whether all differences are known. Of each kind of the others, print the earliest example."""
    component = COMPONENTS[name]
    step_count = 0
    known_counts = Counter(dict.fromkeys(component.known_differences, 0))
    failures_by_kind: dict[tuple[str, str], list[tuple[int, int, str]]] = defaultdict(list)
    with start_oracle(component.oracle_class) as oracle:
        for seed in seeds:
            for number, step in enumerate(islice(component.play(oracle, seed), STEPS_PER_SEED)):
                step_count += 1
                cases = [known_case(component.known_differences, step, mismatch) for mismatch in step.mismatches]
                known_counts.update({*cases} - {None})
                if prints_steps:
                    print_result(f"{number}: {_describe(step, cases)}")
                if None in cases:
                    path = step.mismatches[cases.index(None)].path
                    kind = step.name, ".".join(key for key in path if isinstance(key, str))
                    failures_by_kind[kind].append((number, seed, _describe(step, cases)))

    print_result(f"{name}: {sum(map(len, failures_by_kind.values()))} of {step_count} steps have unknown differences.")
    for case, count in known_counts.most_common():
        print_result(f"{count:7} known: {case}")
    for failures in failures_by_kind.values():
        number, seed, description = min(failures)
        print_result(f"\n{len(failures)} like step {number} of seed {seed}: {description}")
        print_result(f"To repeat: make differential ONLY={name} SEED={seed}")
    return not failures_by_kind


def _describe(step: Any, cases: Sequence[str | None]) -> str:
    lines = [
        f"{'known' if case else 'UNKNOWN'} {mismatch}" for mismatch, case in zip(step.mismatches, cases, strict=True)
    ]
    return "\n    ".join([*str(step).splitlines(), *lines])
