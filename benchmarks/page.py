"""python -m benchmarks.page: run the benchmarks of docs/performance.md, and write its tables and those of the README.

All figures come from one run on one machine. Each finished part is kept in a file and written to the pages at once.
A part that has failed or was interrupted can be repeated alone with `--only PART`; until then the pages say that it was
not measured.
"""

import argparse
import platform
import re
import subprocess
import sys
import traceback
from collections.abc import Mapping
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
    parser.add_argument(
        "--only",
        choices=parts.OF_THE_PAGE,
        action="append",
        metavar="PART",
        help="Repeat this part, with the rounds and the scale of its run.",
    )
    parser.add_argument("--results", type=Path, default=ROOT / "build" / "bench-page.json", metavar="FILE")
    options = parser.parse_args()
    try:
        run = _earlier_run(options.results) if options.only else _new_run(options.rounds, options.scale)
    except (kafka.Unavailable, CannotContinue) as error:
        say(str(error))
        return 1
    for name in options.only or parts.OF_THE_PAGE:
        _measure(run, name, options.directory)
        options.results.parent.mkdir(parents=True, exist_ok=True)
        options.results.write_text(run.to_json())
        _write(blocks(run))
    say(f"Wrote {' and '.join(PAGES)}.")
    if run.missing:
        only = " ".join(f"--only {name}" for name in run.missing)
        say(f'Not measured: {", ".join(run.missing)}. To complete this run: make bench-page BENCH="{only}"')
    return 1 if run.missing else 0


class CannotContinue(Exception):
    """There is no run to which a part could be added; the message says why."""


def _new_run(rounds: int, scale: float) -> Run:
    kafka.libs()
    java = subprocess.run(kafka.java("-version"), capture_output=True, text=True, check=True).stderr
    java_version = re.findall(r'version "([^"]+)"', java)[0]
    software = f"Python {platform.python_version()}, Apache Kafka {kafka.VERSION} on Java {java_version}"
    try:
        software += f", librdkafka {librdkafka.version()}"
    except librdkafka.Unavailable as error:
        say(f"{error}\nThe other parts do not need it.")
    return Run(strftime("%Y-%m-%d"), machine(), software, rounds, scale, dict.fromkeys(parts.OF_THE_PAGE))


def _earlier_run(path: Path) -> Run:
    if not path.exists():
        raise CannotContinue(f"--only repeats a part of a run, and {path} has none. Start one without --only.")
    run = Run.from_json(path.read_text())
    if run.machine != machine():
        raise CannotContinue(f"The run in {path} is from another machine ({run.machine}). Start one without --only.")
    return run


def _measure(run: Run, name: str, directory: Path | None) -> None:
    started = monotonic()
    run.rows[name] = None
    try:
        run.rows[name] = parts.measure(name, run.rounds, run.scale, directory)
    except Exception:
        traceback.print_exc()
    say(f"{name}: {'failed' if run.rows[name] is None else 'done'} after {monotonic() - started:.0f} s")


def _write(texts: Mapping[str, str]) -> None:
    for page in PAGES:
        path = ROOT / page
        path.write_text(fill(path.read_text(), texts))


if __name__ == "__main__":
    sys.exit(main())
