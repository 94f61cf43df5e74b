"""python -m benchmarks.page: run the benchmarks of docs/performance.md, and write its tables and the README's.

results.json has the published rows of each part, with the run that measured them. A part replaces its rows when it has
finished, so one that fails, or that `--only` leaves out, keeps those of its earlier run.
"""

import argparse
import platform
import re
import subprocess
import sys
import traceback
from collections.abc import Iterable
from contextlib import suppress
from time import monotonic, strftime

from benchmarks import kcat, librdkafka, parts, tables
from benchmarks.parts import say
from benchmarks.support.measures import machine
from benchmarks.support.rounds import Unavailable
from benchmarks.tables import Line, PartResult, Results, Run
from tests.support import ROOT
from tests.support.apache_kafka import kafka

PAGE = ROOT / "docs" / "performance.md"
README = ROOT / "README.md"
RESULTS = ROOT / "benchmarks" / "results.json"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.page", description=__doc__)
    parts.add_options(parser)
    options = parser.parse_args()
    names = options.only or parts.PARTS
    try:
        run = Run(strftime("%Y-%m-%d"), machine(), _software(names), _command(options))
    except kafka.Unavailable as error:
        say(str(error))
        return 1
    results = published_results()
    missing = []
    for name in names:
        started_s = monotonic()
        try:
            lines = [*map(Line.of, parts.measure(name, options.rounds, options.scale, options.directory))]
        except Unavailable as error:
            say(f"{name} was not measured: {error}")
            missing.append(name)
        except Exception:  # the other parts can still run
            traceback.print_exc()
            missing.append(name)
        else:
            results[name] = PartResult(run, lines)
            publish(results)
            say(f"{name} took {monotonic() - started_s:.0f} s. Wrote {PAGE.relative_to(ROOT)} and {README.name}.")
    if missing:
        only = " ".join(f"--only {name}" for name in missing)
        say(f'Not measured: {", ".join(missing)}. To try again: make bench-page BENCH="{only}"')
    return 1 if missing else 0


def published_results() -> Results:
    return dict.fromkeys(parts.PARTS) | tables.from_json(RESULTS.read_text())


def publish(results: Results) -> None:
    RESULTS.write_text(tables.to_json(results))
    PAGE.write_text(tables.fill(PAGE.read_text(), tables.blocks(results)))
    README.write_text(tables.fill(README.read_text(), tables.readme_blocks(results)))


def _software(part_names: Iterable[str]) -> str:
    software = f"Python {platform.python_version()}"
    if any(parts.PARTS[name].needs_kafka for name in part_names):
        java = subprocess.run(kafka.java("-version"), capture_output=True, text=True, check=True).stderr
        java_version = re.findall(r'version "([^"]+)"', java)[0]
        software += f", Apache Kafka {kafka.VERSION} on Java {java_version}"
    for name, version in {"librdkafka": librdkafka.version, "kcat": kcat.version}.items():
        with suppress(Unavailable):  # its part reports that
            software += f", {name} {version()}"
    return software


def _command(options: argparse.Namespace) -> str:
    words = [f"--only {name}" for name in options.only or ()]
    words += [f"--rounds {options.rounds}"] if options.rounds else []
    words += [f"--scale {options.scale:g}"] if options.scale != 1 else []
    return f'make bench-page BENCH="{" ".join(words)}"' if words else "make bench-page"


if __name__ == "__main__":
    sys.exit(main())
