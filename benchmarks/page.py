"""python -m benchmarks.page: run the benchmarks of docs/performance.md, and write its tables and those of the README.

All figures come from one run on one machine. Each finished row is kept in a file and written to the pages at once.
A part that has failed or was interrupted can be repeated alone with `--only PART`; until then the pages say that it is
incomplete.
"""

import argparse
import platform
import re
import subprocess
import sys
import traceback
from pathlib import Path
from time import monotonic, strftime

from benchmarks import librdkafka, parts
from benchmarks.measures import machine
from benchmarks.parts import say
from benchmarks.tables import Run, blocks, fill
from tests.support import ROOT
from tests.support.apache_kafka import kafka

PAGES = ("docs/performance.md", "README.md")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.page", description=__doc__)
    parts.add_options(parser)
    parser.add_argument("--results", type=Path, default=ROOT / "build" / "bench-page.json", metavar="FILE")
    options = parser.parse_args()
    try:
        run = _earlier_run(options.results) if options.only else _new_run(options.rounds, options.scale)
    except (kafka.Unavailable, CannotContinue) as error:
        say(str(error))
        return 1
    for name in options.only or parts.PARTS:
        _measure(run, name, options.directory, options.results)
    say(f"Wrote {' and '.join(PAGES)}.")
    if run.missing:
        only = " ".join(f"--only {name}" for name in run.missing)
        say(f'Not measured: {", ".join(run.missing)}. To complete this run: make bench-page BENCH="{only}"')
    return 1 if run.missing else 0


class CannotContinue(Exception):
    """There is no run to which a part could be added; the message says why."""


def _new_run(rounds: int | None, scale: float) -> Run:
    kafka.libs()
    java = subprocess.run(kafka.java("-version"), capture_output=True, text=True, check=True).stderr
    java_version = re.findall(r'version "([^"]+)"', java)[0]
    software = f"Python {platform.python_version()}, Apache Kafka {kafka.VERSION} on Java {java_version}"
    try:
        software += f", librdkafka {librdkafka.version()}"
    except librdkafka.Unavailable as error:
        say(f"{error}\nThe other parts do not need it.")
    return Run(
        strftime("%Y-%m-%d"), machine(), software, rounds, scale, {name: [] for name in parts.PARTS}, finished=[]
    )


def _earlier_run(path: Path) -> Run:
    if not path.exists():
        raise CannotContinue(f"--only repeats a part of a run, and {path} has none. Start one without --only.")
    run = Run.from_json(path.read_text())
    if run.machine != machine():
        raise CannotContinue(f"The run in {path} is from another machine ({run.machine}). Start one without --only.")
    return run


def _measure(run: Run, name: str, directory: Path | None, results: Path) -> None:
    started = monotonic()
    run.rows[name] = []
    run.finished = [part for part in run.finished if part != name]
    try:
        for row in parts.measure(name, run.rounds, run.scale, directory):
            run.rows[name].append(row)
            _save(run, results)
        run.finished.append(name)
    except Exception:  # the other parts can still run
        traceback.print_exc()
    _save(run, results)
    say(f"{name}: {'done' if name in run.finished else 'failed'} after {monotonic() - started:.0f} s")


def _save(run: Run, results: Path) -> None:
    results.parent.mkdir(parents=True, exist_ok=True)
    results.write_text(run.to_json())
    texts = blocks(run)
    for page in PAGES:
        path = ROOT / page
        path.write_text(fill(path.read_text(), texts))


if __name__ == "__main__":
    sys.exit(main())
