"""python -m benchmarks: kcli and our broker beside Apache Kafka's tools and broker, on this machine, in turn.

Prints medians and ratios (above 1: we are faster or smaller; in brackets the worst and the best round's), and asserts
nothing. It runs the parts of docs/performance.md, unless `--only` names a group of parts (`--only cluster`) or one part
(`--only cluster-gaps`).
"""

import argparse
import sys

from benchmarks import librdkafka, parts
from benchmarks.measures import calibration, machine
from benchmarks.parts import say
from tests.support.apache_kafka import kafka

GROUPS = {name.partition("-")[0] for name in parts.ALL}


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks", description=__doc__)
    parts.add_options(parser)
    choices = sorted(GROUPS | set(parts.ALL))
    parser.add_argument("--only", choices=choices, action="append", metavar="PART", help=", ".join(choices))
    options = parser.parse_args()
    selected = set(options.only or ())
    names = [name for name in parts.ALL if {name, name.partition("-")[0]} & selected] or parts.OF_THE_PAGE
    try:
        kafka.libs()
    except kafka.Unavailable as error:
        say(str(error))
        return 1
    say(f"{machine()}; CRC-32C {calibration():.1f} GB/s. Medians of {options.rounds} rounds, scale {options.scale:g}.")
    say(f"{'':52}  {'kcli':>10} {'other':>10}        ratio  (rounds)      memory, MB")
    exit_code = 0
    for name in names:
        try:
            parts.measure(name, options.rounds, options.scale, options.directory)
        except librdkafka.Unavailable as error:
            say(f"{name} was not measured: {error}")
            exit_code = 1
    return exit_code


if __name__ == "__main__":
    sys.exit(main())
