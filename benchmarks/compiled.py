"""The CPU time of a broker of the compiled build, beside one in pure Python."""

import subprocess
from collections.abc import Iterator

from benchmarks import broker_cpu
from benchmarks.applications import Applications
from benchmarks.bench import QUICK_DELETION, Bench, Row, Table, Unavailable
from benchmarks.measures import output
from tests.support import ROOT
from tests.support.servers.broker import Broker

PROGRAMS = "build/compiled-venv/bin"


class CompiledBroker(Broker):
    def start_command(self) -> list[str]:
        # With -I, Python imports the installation, and not the source in PYTHONPATH.
        return [str(ROOT / PROGRAMS / "python"), "-I", "-m", "kcli_server", str(self.config)]


def brokers(bench: Bench) -> Iterator[Row]:
    if subprocess.run(["make", "--question", f"{PROGRAMS}/.installed"], cwd=ROOT, check=False).returncode:
        raise Unavailable("The compiled build is missing, or older than the source. Build it with: make compiled")
    version, _ = output([str(ROOT / PROGRAMS / "python"), "-I", "-m", "kcli", "--version"])
    assert "[compiled]" in version, version
    compiled = bench.stack.enter_context(CompiledBroker(bench.directory / "compiled", QUICK_DELETION))
    applications = Applications(bench)
    for case in broker_cpu.CASES[:2]:
        yield broker_cpu.measure(bench, applications, case, Table.COMPILED, ([compiled], [bench.ours]))
