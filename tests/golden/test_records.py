"""kcli prints what Apache Kafka's tools printed, call by call (tests/golden/records, tests/golden/failures)."""

import subprocess
from collections.abc import Sequence
from pathlib import Path

import pytest

from tests.support.golden_files import records, script_failures
from tests.support.golden_files.places import place_for
from tests.support.running import in_process
from tests.support.running.calls import Calls
from tests.support.servers.broker import Broker
from tests.support.thorough import IS_THOROUGH

RECORDS = sorted(Path(__file__).with_name("records").glob("*.record"))
FAILURES = sorted(Path(__file__).with_name("failures").glob("*.record"))
SCRIPT = "kafka-{}.sh"
RECORDS_FOR_SCRIPTS = ["topics"]
if IS_THOROUGH:
    RECORDS_FOR_SCRIPTS += [
        "acls", "broker-api-versions", "client-metrics", "configs", "console", "consumer-groups", "delegation-tokens",
        "connect-internal-topics", "e2e-latency", "verifiable-consumer", "verifiable-share-consumer",
        "delete-records", "features", "get-offsets", "groups", "leader-election", "log-dirs", "perf", "quorum",
        "reassign-partitions", "share-offsets", "storage", "streams-application-reset", "transactions",
    ]  # fmt: skip
# These tools use signals, or the descriptors of their standard streams.
NEED_A_PROCESS = ("console-", "verifiable-", "perf-test", "e2e-latency", "replica-verification")


@pytest.mark.timeout(300)
@pytest.mark.parametrize("path", RECORDS, ids=lambda path: path.stem)
def test_kcli_output_matches_the_recorded_output_of_kafkas_tools(path: Path, calls: Calls, rewrite: bool) -> None:
    _play(path, calls, "{}", records.complaints, rewrite=rewrite)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("path", FAILURES, ids=lambda path: path.stem)
def test_kcli_invoked_as_a_kafka_script_reports_failures_like_that_script(
    path: Path, calls: Calls, rewrite: bool
) -> None:
    _play(path, calls, SCRIPT, script_failures.complaints, rewrite=rewrite)


@pytest.mark.timeout(300)
@pytest.mark.parametrize("name", RECORDS_FOR_SCRIPTS)
def test_kcli_invoked_as_a_kafka_script_reports_usage_errors_like_that_script(name: str, calls: Calls) -> None:
    """Skips the recorded steps that differ on purpose, which are about kcli's own names."""

    def complaints(step: records.Step, got: records.Printed) -> list[str]:
        return [] if step.ours or "no.such." in step.words else script_failures.complaints(step, got)

    _play(RECORDS[0].with_stem(name), calls, SCRIPT, complaints, rewrite=False)


def _play(path: Path, calls: Calls, command: str, complaints: records.Complaints, *, rewrite: bool) -> None:
    """Replay the calls of a recording with kcli, and compare the output. `command` has `{}` for the tool's name."""
    text = path.read_text()
    printed_lines, wrong = [], []
    with place_for(text, Broker) as place:

        def call(tool: str, args: Sequence[str], stdin: bytes) -> subprocess.CompletedProcess[bytes]:
            kcli = calls.kcli if any(part in tool for part in NEED_A_PROCESS) else in_process.kcli
            return kcli([command.format(tool), *args], stdin, place.work)

        for step, got in records.play(records.parse(text), place, call):
            printed_lines.append(records.rewritten(step, got, complaints) if rewrite else step)
            if got and not rewrite and (problems := complaints(step, got)):
                wrong.append(f"kcli {step.words}: {'; '.join(problems)}\n{_beside(step, got)}")
    if rewrite:
        path.write_text(records.write(printed_lines))
    assert not wrong, f"{len(wrong)} of {len(printed_lines)} calls differ from {path.name}\n\n" + "\n".join(wrong)


def _beside(step: records.Step, got: records.Printed) -> str:
    recorded = step.ours or step.kafka
    assert recorded
    lines = []
    for name, printed in (("recorded", recorded), ("printed", got)):
        lines += [f"  {name}: exit {printed.exit}", *(f"    out|{line}" for line in printed.out.splitlines())]
        lines += [f"    err|{line}" for line in printed.err.splitlines()]
    return "\n".join(lines) + "\n"
