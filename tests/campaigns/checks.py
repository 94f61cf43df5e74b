"""The parts of `make smoke` and `make release-check`.

Usage: python -m tests.campaigns.checks {smoke,release-check} [PART ...]

A failed part does not stop the others. The output of each part is kept in build/smoke or build/release-check.
"""

import argparse
import os
import secrets
import shlex
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from time import monotonic
from typing import NamedTuple

import pytest

from kcli.cluster import guard
from kcli.printing import print_result
from tests.conformance.campaign.updates import LAST_RELEASE
from tests.kubernetes.programs import need_downloads
from tests.support import ROOT
from tests.support.apache_kafka import kafka
from tests.support.machines import hosts, image
from tests.support.machines.systems import need_program
from tests.support.running.browser import find_chromium
from tests.support.thorough import FIRST_SEED, TEST_SEED
from tests.support.watchdog import RUN_PREFIX

SMOKE, RELEASE_CHECK = "smoke", "release-check"
BUILD = ROOT / "build"
TIMEOUT_S = 1800
CLEANUP_S = 20
SHOWN_LINES = 200
SHOWN_CAUSES = 5
INTERRUPTED_EXIT_CODE = 130
PASSED, FAILED, SKIPPED = "passed", "FAILED", "skipped"


class Part(NamedTuple):
    """A command that must exit with 0. `requirement` calls `pytest.skip` if this machine cannot run it."""

    command: str
    requirement: Callable[[], object] = lambda: None
    checks: Sequence[str] = (SMOKE,)


class Result(NamedTuple):
    status: str
    seconds: float
    note: str
    causes: Sequence[str] = ()


def need_kafka() -> None:
    try:
        kafka.java("kafka.Kafka")
    except kafka.Unavailable as error:
        pytest.skip(str(error))


BOTH = (SMOKE, RELEASE_CHECK)
RELEASE_ONLY = (RELEASE_CHECK,)
MAKE = "make --no-print-directory"
CAMPAIGNS = "python -m tests.campaigns"
PYTEST = "python -m pytest -rfEs"
CHAOS_SEED = f"--seed {FIRST_SEED + 1}"
# The release check must end within an hour on two cores. The workflow `campaigns` runs each campaign at its full size.
PARTS = {
    "docs": Part(f"{MAKE} docs", checks=RELEASE_ONLY),
    "demo": Part("python -m tools.demo", checks=RELEASE_ONLY),
    "tests": Part(f"{MAKE} test", checks=RELEASE_ONLY),
    "long-tests": Part(f"{MAKE} pytest PYTEST_OPTIONS='-m long -rfEs --durations 10'", checks=BOTH),
    "degraded-cluster": Part(f"{CAMPAIGNS}.degraded_cluster", checks=RELEASE_ONLY),
    "interrupted-changes": Part(f"{CAMPAIGNS}.interrupted_changes --sample 8 --seed {TEST_SEED}", checks=RELEASE_ONLY),
    "moves-reports": Part(f"{CAMPAIGNS}.reassignments --only reports --seeds 500", checks=RELEASE_ONLY),
    "moves-guard": Part(f"{CAMPAIGNS}.reassignments --only guard", checks=RELEASE_ONLY),
    "sim": Part("python -m tests.sim --seeds 3"),
    "sim-mutants": Part("python -m tests.sim.mutants"),
    "crash-states": Part(f"python -m tests.sim.crash_states 1 {FIRST_SEED}"),
    "guard-mutants": Part(f"{CAMPAIGNS}.safety_checks any-cluster-passes-the-pin"),
    "moves": Part(f"{CAMPAIGNS}.reassignments --seeds 2 --brokers 2"),
    "chaos": Part(f"{CAMPAIGNS}.chaos --seconds 1 {CHAOS_SEED}"),
    "chaos-cloning": Part(f"{CAMPAIGNS}.chaos.cloning --seconds 0 --seed {FIRST_SEED}"),
    "chaos-copying": Part(f"{CAMPAIGNS}.chaos.copying --seconds 1 {CHAOS_SEED}"),
    "chaos-exactly-once": Part(f"{CAMPAIGNS}.chaos.exactly_once --records 1000 {CHAOS_SEED}"),
    "chaos-manifests": Part(f"{CAMPAIGNS}.chaos.manifests --rounds 1 {CHAOS_SEED}"),
    "chaos-moving": Part(f"{CAMPAIGNS}.chaos.moving --seconds 1 {CHAOS_SEED}"),
    "update": Part(f"python -m tests.conformance --only 'kcli {LAST_RELEASE}'", checks=BOTH),
    "last-release": Part(f"{CAMPAIGNS}.last_release --sample", checks=BOTH),
    "windows-types": Part("python -m tools.portability", checks=BOTH),
    "portable": Part(f"{CAMPAIGNS}.portable"),
    "conformance": Part("python -m tests.conformance --only 'kafka-producer-perf-test'", need_kafka, BOTH),
    "differential": Part(f"{CAMPAIGNS}.differential --seeds 4", need_kafka),
    "kafka-releases": Part(f"{CAMPAIGNS}.kafka_releases {kafka.VERSION} --only throttle", need_kafka, BOTH),
    "degraded-kafka": Part(f"{CAMPAIGNS}.degraded_cluster.releases {kafka.VERSION}", need_kafka),
    "bench": Part("python -m benchmarks --smoke"),
    "paced-producer": Part("python -m benchmarks.paced_producer --smoke"),
    "calibration": Part("python -m benchmarks.calibration --smoke", need_kafka),
    "browser": Part(f"{PYTEST} --timeout 600 tests/browser/test_records.py", find_chromium, BOTH),
    "kubernetes": Part(f"{PYTEST} tests/kubernetes -k guide", need_downloads),
    "hosts": Part(f"{PYTEST} tests/hosts -k second_hosts_up_changes_nothing", hosts.need_privileges),
    "containers": Part(f"{PYTEST} tests/containers -k without_arguments", image.need_privileges, BOTH),
}


def parts_of(check: str) -> dict[str, Part]:
    return {name: part for name, part in PARTS.items() if check in part.checks}


def run_part(name: str, part: Part, logs: Path, timeout_s: float = TIMEOUT_S) -> Result:
    """Run a part, and print the end of its output if it fails, or else the tests that it has skipped."""
    try:
        part.requirement()
        need_program(_command_words(part.command)[0])
    except pytest.skip.Exception as reason:
        return Result(SKIPPED, 0, str(reason).splitlines()[0])
    started = monotonic()
    log = logs / f"{name}.log"
    log.parent.mkdir(parents=True, exist_ok=True)
    with log.open("wb") as output:
        problem = _run_isolated(part.command, output.fileno(), timeout_s)
    lines = log.read_text(errors="replace").strip().splitlines() or [""]
    skips = [line for line in lines if line.startswith("SKIPPED")]
    for line in lines[-SHOWN_LINES:] if problem else skips:
        print_result(f"    {line}")
    if not problem:
        return Result(PASSED, monotonic() - started, lines[-1].strip("= "))
    failed_tests = [line for line in lines if line.startswith(("FAILED ", "ERROR "))]
    return Result(FAILED, monotonic() - started, problem, (failed_tests or lines)[-SHOWN_CAUSES:])


def _command_words(command: str) -> list[str]:
    return [sys.executable if word == "python" else word for word in shlex.split(command)]


def _run_isolated(command: str, output: int, timeout_s: float) -> str | None:
    """Run a command without the developer's contexts and journals. Return why it failed, or None.

    A guard process kills whatever the command leaves behind, even daemons, and even if this process is killed.
    """
    words = _command_words(command)
    # A part that calls make would inherit an option such as --ignore-errors, and pass in spite of a failure.
    dropped = ("KCLI_", "MAKEFLAGS", "GNUMAKEFLAGS")
    environment = {name: value for name, value in os.environ.items() if not name.startswith(dropped)}
    run_variable = RUN_PREFIX + secrets.token_hex(8)
    # Without colors, each skipped test has a line that begins with SKIPPED.
    environment |= {run_variable: "1", "PY_COLORS": "0"}
    with guard.scope():
        home = tempfile.mkdtemp(prefix="kcli-check-")
        guard.remove_at_exit(home)
        guard.kill_heirs_at_exit(run_variable)
        environment |= {"XDG_CONFIG_HOME": home, "XDG_STATE_HOME": home}
        process = subprocess.Popen(
            words, cwd=ROOT, env=environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output, process_group=0
        )
        try:
            return f"exit code {process.returncode}" if process.wait(timeout_s) else None
        except subprocess.TimeoutExpired:
            return f"no end within {timeout_s:g} s"
        finally:
            _end_group(process)


def _end_group(process: subprocess.Popen[bytes]) -> None:
    """End what is left of a command. Ctrl-C comes first, so that it can stop its servers."""
    for stop_signal in (signal.SIGINT, signal.SIGKILL):
        with suppress(ProcessLookupError, subprocess.TimeoutExpired):
            os.killpg(process.pid, stop_signal)
            process.wait(CLEANUP_S)


def print_summary(results: Mapping[str, Result]) -> None:
    print_result("\nSummary:")
    width = max(map(len, results)) + 2
    for name, result in results.items():
        print_result(f"{name:<{width}}{result.status:<9}{result.seconds:5.0f} s  {result.note}")
    print_result(f"The parts took {sum(result.seconds for result in results.values()) / 60:.1f} minutes.")
    # A CI server may keep only the end of the output.
    for name, result in results.items():
        for line in result.causes:
            print_result(f"{name}: {line}")


def run_parts(check: str, parts: Mapping[str, Part], logs: Path) -> int:
    """Run the parts in order, print a summary, and return the exit code.

    A part that this machine cannot run fails the release check, but not `make smoke`.
    """
    results = {}
    for name, part in parts.items():
        print_result(f"{name}: {part.command}")
        results[name] = run_part(name, part, logs)
    print_summary(results)
    accepted_statuses = (PASSED, SKIPPED) if check == SMOKE else (PASSED,)
    failed_names = [name for name, result in results.items() if result.status not in accepted_statuses]
    if not failed_names:
        return 0
    command = f"make {check} PART='{' '.join(failed_names)}'" + (f" TEST_SEED={TEST_SEED}" if TEST_SEED else "")
    print_result(f"The logs are in {logs}. To repeat: {command}")
    return 1


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.campaigns.checks", description=__doc__)
    parser.add_argument("check", choices=BOTH)
    parser.add_argument("names", nargs="*", metavar="PART", help="default: all parts of the check")
    arguments = parser.parse_args()
    parts = parts_of(arguments.check)
    if unknown := [name for name in arguments.names if name not in parts]:
        parser.error(f"{arguments.check} has no part called {unknown[0]}; it has {', '.join(parts)}")
    selected_parts = {name: parts[name] for name in arguments.names or parts}
    # A background job ignores SIGINT, and so would the parts.
    for stop_signal in (signal.SIGINT, signal.SIGTERM):
        signal.signal(stop_signal, signal.default_int_handler)
    try:
        return run_parts(arguments.check, selected_parts, BUILD / arguments.check)
    except KeyboardInterrupt:
        return INTERRUPTED_EXIT_CODE


if __name__ == "__main__":
    sys.exit(main())
