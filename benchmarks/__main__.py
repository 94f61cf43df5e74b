"""python -m benchmarks: kcli and our broker beside Apache Kafka's tools and broker, on this machine, in turn.

Prints medians and ratios (above 1: we are faster or smaller; in brackets the worst and the best round's), and asserts
nothing.
"""

import argparse
import subprocess
import sys

from benchmarks import parts
from benchmarks.parts import say
from benchmarks.support.measures import machine
from benchmarks.support.rounds import Unavailable
from kcli.perf.workers import warn_of_interpreted_kernels
from tests.support.apache_kafka import kafka

SMOKE_SCALE = 0.01
# The programs of this package that are not parts of the page, at their smallest size.
SMOKE_PROGRAMS = (
    f"fast_paths --rounds 1 --scale {SMOKE_SCALE}",
    "score_plans --seeds 1",
    f"links --no-kafka --scale {SMOKE_SCALE}",
)


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    parts.add_options(parser)
    parser.add_argument("--smoke", action="store_true", help="Run everything that is installed, at its smallest size.")
    options = parser.parse_args()
    rounds, scale = (1, SMOKE_SCALE) if options.smoke else (options.rounds, options.scale)
    warn_of_interpreted_kernels()
    say(f"{machine()}. Medians at scale {scale:g}.")
    say(f"{'':52}  {'kcli':>10} {'other':>10}        ratio  (rounds)")
    has_skipped = False
    for name in options.only or parts.PARTS:
        try:
            if parts.PARTS[name].needs_kafka:
                kafka.libs()
            list(parts.measure(name, rounds, scale, options.directory, is_smoke=options.smoke))
        except (kafka.Unavailable, Unavailable) as error:
            say(f"{name} was not measured: {error}")
            has_skipped = True
    for program in SMOKE_PROGRAMS if options.smoke else ():
        subprocess.run([sys.executable, "-m", *f"benchmarks.{program}".split()], check=True)
    return 1 if has_skipped and not options.smoke else 0


if __name__ == "__main__":
    sys.exit(main())
