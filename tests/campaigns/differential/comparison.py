"""Runs programs on both brokers, finds the first step whose results differ, and shrinks those programs."""

import difflib
import re
import tempfile
from collections.abc import Collection, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import chain
from pathlib import Path
from typing import NamedTuple

from tests.campaigns.differential.known_differences import agree, comparable, ends_comparison
from tests.campaigns.differential.runs import play_all
from tests.support.apache_kafka.kafka import KafkaBroker
from tests.support.servers.broker import Broker

PROGRAMS_PER_RUN = 500
SHRINKING_ROUNDS = 2

Program = list[str]


class Difference(NamedTuple):
    """A program up to the first step with different results."""

    program: Program
    kafka_result: str
    kcli_result: str

    @property
    def kind(self) -> str:
        """The last step's verb and the fields whose values differ. Differences of one kind often have one cause."""
        words = set(self.kafka_result.split()) ^ set(self.kcli_result.split())
        fields = {word.partition("=")[0] for word in words if re.fullmatch(r"\w+=.*|[A-Z_]+", word)}
        return " ".join([self.program[-1].split()[0], *sorted(fields)])

    def __str__(self) -> str:
        lines = difflib.ndiff(self.kafka_result.splitlines(), self.kcli_result.splitlines())
        changed_lines = [line for line in lines if line[0] in "-+"]
        return "\n".join(f"    {line}" for line in [*self.program, "---- (- Apache Kafka, + kcli)", *changed_lines])


def compare(programs: Sequence[Program]) -> list[Difference | None]:
    differences: list[Difference | None] = []
    for start in range(0, len(programs), PROGRAMS_PER_RUN):
        run = programs[start : start + PROGRAMS_PER_RUN]
        with tempfile.TemporaryDirectory() as directory, ThreadPoolExecutor() as threads:
            kafka = threads.submit(play_all, KafkaBroker, Path(directory, "kafka"), run)
            kcli = threads.submit(play_all, Broker, Path(directory, "kcli"), run)
            differences += map(_first_difference, run, kafka.result(), kcli.result(), strict=False)
    return differences


def _first_difference(program: Program, kafka_results: list[str], kcli_results: list[str]) -> Difference | None:
    for index, (step, kafka_result, kcli_result) in enumerate(zip(program, kafka_results, kcli_results, strict=True)):
        if ends_comparison(step, kafka_result):
            break
        if not agree(program[: index + 1], kafka_results[: index + 1], kcli_result):
            return Difference(program[: index + 1], comparable(step, kafka_result), comparable(step, kcli_result))
    return None


def shrink(differences: Sequence[Difference]) -> list[Difference]:
    """Return, for each difference, a shorter program whose last step still differs.

    A run of many programs takes hardly longer than a run of one. So a round first tries to remove each step alone, and
    then the first one, two, three and so on of the steps that were not needed.
    """
    for _ in range(SHRINKING_ROUNDS):
        single_steps = [[(index,) for index in range(1, len(difference.program) - 1)] for difference in differences]
        unneeded_steps = [[*chain(*removals)] for removals in _try_removals(differences, single_steps)]
        prefixes = [[tuple(steps[: count + 1]) for count in range(len(steps))] for steps in unneeded_steps]
        differences = [
            min([difference, *remaining.values()], key=lambda candidate: len(candidate.program))
            for difference, remaining in zip(differences, _try_removals(differences, prefixes), strict=True)
        ]
    return list(differences)


def _try_removals(
    differences: Sequence[Difference], removals: Sequence[Sequence[tuple[int, ...]]]
) -> list[dict[tuple[int, ...], Difference]]:
    """Return, for each difference, the step removals after which the same last step still differs."""
    trials = [(number, removal) for number in range(len(differences)) for removal in removals[number]]
    results = compare([_without_steps(differences[number].program, removal) for number, removal in trials])
    remaining: list[dict[tuple[int, ...], Difference]] = [{} for _ in differences]
    for (number, removal), result in zip(trials, results, strict=True):
        if result and result.program[-1] == differences[number].program[-1]:
            remaining[number][removal] = result
    return remaining


def _without_steps(program: Program, indexes: Collection[int]) -> Program:
    return [step for index, step in enumerate(program) if index not in indexes]
