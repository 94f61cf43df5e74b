"""python -m tests.perf: kcli and our broker beside Apache Kafka's tools and broker, on this machine, in turn.

Prints a table of medians and ratios (above 1: we are faster or smaller; in brackets the worst and the best round's),
and asserts nothing. `--only PART` for a group (`--only cluster`) or one part of it (`--only cluster-latency`);
`--rounds N`, `--scale F` for shorter runs, `--folder DIR` for where the data of both lies.
"""

import argparse
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from tests.perf import (
    balancing,
    cloning,
    cluster,
    compaction,
    copying,
    cores,
    crowd,
    groups,
    librdkafka,
    manifests,
    power,
    reassign,
    searching,
    secured,
    shares,
    single,
    slow_readers,
    sql,
    stalls,
    throughput,
    transactions,
)
from tests.perf.bench import Bench, Section
from tests.perf.measures import calibration
from tests.support import kafka

SECTIONS: dict[str, Section] = {
    "start": single.starting,
    "topics": single.topics,
    "clients": single.clients,
    "console": single.console,
    "search": searching.search,
    "sql": sql.sql,
    "produce": throughput.produce,
    "kafka": throughput.against_kafka,
    "librdkafka": librdkafka.librdkafka,
    "compression": throughput.compression,
    "copy": copying.copy,
    "partitions": throughput.partitions,
    "secured": secured.secured,
    "secured-cluster": secured.replicated,
    "crowd": crowd.crowd,
    "slow": slow_readers.slow_readers,
    "cores": cores.cores,
    "stalls": stalls.stalls,
    "compaction": compaction.compaction,
    "clone": cloning.cloning,
    "cluster-start": cluster.starting,
    "cluster-gaps": cluster.gaps,
    "cluster-librdkafka": cluster.librdkafka,
    "cluster-produce": cluster.written,
    "cluster-latency": cluster.latency,
    "cluster-many": cluster.many,
    "cluster-power": power.power,
    "manifests": manifests.manifests,
    "balance": balancing.plans,
    "reassign-plan": reassign.planning,
    "reassign-tools": reassign.tools,
    "groups-consumers": groups.consumers,
    "groups-commits": groups.commits,
    "groups-tools": groups.tools,
    "shares": shares.shares,
    "transactions-single": transactions.single,
    "transactions-cluster": transactions.cluster,
}
GROUPS = {name.partition("-")[0] for name in SECTIONS}
MANNER = """\
Medians of {rounds} rounds, the two systems in turn. Apache Kafka runs as its own scripts start it (broker 1 GB of heap,
tools 512 MB, G1); the first fifth of what a producer-perf-test writes is a warm-up on both sides and does not count.
Before anything that writes much, the disk is idle and memory for it at hand.\
"""


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m tests.perf", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--scale", type=float, default=1.0)
    parser.add_argument("--only", choices=sorted(GROUPS | set(SECTIONS)), action="append", metavar="PART")
    parser.add_argument("--folder", type=Path, help="Default: the system's folder for temporary files.")
    given = parser.parse_args()
    try:
        kafka.libs()
    except kafka.Unavailable as e:
        say(str(e))
        return 1
    say(f"CRC-32C {calibration():.1f} GB/s; scale {given.scale:g}. {MANNER.format(rounds=given.rounds)}")
    say(f"{'':52}  {'ours':>10} {'Kafka':>10}        ratio  (rounds)      memory, MB")
    for name, section in SECTIONS.items():
        if given.only and not {name, name.partition("-")[0]} & set(given.only):
            continue
        with tempfile.TemporaryDirectory(prefix=f"kcli-perf-{name}-", dir=given.folder) as folder, ExitStack() as stack:
            for row in section(Bench(stack, Path(folder), given.rounds, given.scale)):
                say(str(row))
    return 0


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


if __name__ == "__main__":
    sys.exit(main())
