"""kcli prints what Apache Kafka's tools printed, call by call (tests/golden/records)."""

import subprocess
from collections.abc import Sequence
from pathlib import Path

import pytest

from tests.support import in_process, records
from tests.support.broker import Broker
from tests.support.calls import Calls
from tests.support.places import place_for

RECORDS = sorted(Path(__file__).with_name("records").glob("*.record"))
# These tools use signals, or the descriptors of their standard streams.
NEED_A_PROCESS = ("console-", "verifiable-", "perf-test", "e2e-latency", "replica-verification")


@pytest.mark.timeout(300)
@pytest.mark.parametrize("path", RECORDS, ids=lambda path: path.stem)
def test_kcli_prints_what_kafka_prints(path: Path, calls: Calls, rewrite: bool) -> None:
    text = path.read_text()
    printed_lines, wrong = [], []
    with place_for(text, Broker) as place:

        def call(tool: str, args: Sequence[str], stdin: bytes) -> "subprocess.CompletedProcess[bytes]":
            kcli = calls.kcli if any(part in tool for part in NEED_A_PROCESS) else in_process.kcli
            return kcli([tool, *args], stdin, place.work)

        for step, got in records.play(records.parse(text), place, call):
            printed_lines.append(records.rewritten(step, got) if rewrite else step)
            if got and not rewrite and (problems := records.complaints(step, got)):
                wrong.append(f"kcli {step.words}: {'; '.join(problems)}\n{_beside(step, got)}")
    if rewrite:
        path.write_text(records.write(printed_lines))
    assert not wrong, f"{len(wrong)} of {len(printed_lines)} calls differ from {path.name}\n\n" + "\n".join(wrong)


def _beside(step: records.Step, got: records.Printed) -> str:
    recorded = step.ours or step.kafka
    assert recorded
    rows = []
    for name, printed in (("recorded", recorded), ("printed", got)):
        rows += [f"  {name}: exit {printed.exit}", *(f"    out|{line}" for line in printed.out.splitlines())]
        rows += [f"    err|{line}" for line in printed.err.splitlines()]
    return "\n".join(rows) + "\n"
