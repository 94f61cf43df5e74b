"""The benchmark parts by name, and the function that runs a part."""

import argparse
import sys
import tempfile
from contextlib import ExitStack
from pathlib import Path

from benchmarks import (
    balancing,
    broker_cpu,
    cloning,
    cluster,
    compaction,
    copying,
    cores,
    credentials,
    crowd,
    first_record,
    groups,
    librdkafka,
    manifests,
    power,
    producer_tools,
    reassign,
    searching,
    secured,
    shares,
    single,
    slow_readers,
    sql,
    stalls,
    steady,
    throughput,
    tool_cpu,
    transactions,
)
from benchmarks.bench import Bench, Row, Section

# In the order of their rows in docs/performance.md.
OF_THE_PAGE: dict[str, Section] = {
    "cpu-single": broker_cpu.single,
    "cpu-cluster": broker_cpu.cluster,
    "cpu-tools": tool_cpu.tools,
    "steady-single": steady.single,
    "steady-cluster": steady.cluster,
    "producers": producer_tools.producer_tools,
    "librdkafka": librdkafka.librdkafka,
    "topics": single.topics,
    "start": single.starting,
    "start-group": first_record.first_record,
    "sql": sql.counting,
    "balance-plans": balancing.plans,
}
ALL: dict[str, Section] = OF_THE_PAGE | {
    "clients": single.clients,
    "console": single.console,
    "search": searching.search,
    "sql-parquet": sql.exporting,
    "produce": throughput.produce,
    "kafka": throughput.against_kafka,
    "compression": throughput.compression,
    "copy": copying.copy,
    "partitions": throughput.partitions,
    "secured": secured.secured,
    "secured-cluster": secured.replicated,
    "credentials": credentials.credentials,
    "crowd-consumers": crowd.consumers,
    "crowd-producers": crowd.producers,
    "slow": slow_readers.slow_readers,
    "cores": cores.cores,
    "stalls": stalls.stalls,
    "compaction": compaction.compaction,
    "clone": cloning.cloning,
    "cluster-start": cluster.starting,
    "cluster-gaps": cluster.gaps,
    "cluster-librdkafka": cluster.librdkafka,
    "cluster-many": cluster.many,
    "cluster-power": power.power,
    "manifests": manifests.manifests,
    "balance-huge": balancing.huge_plans,
    "reassign-plan": reassign.planning,
    "reassign-tools": reassign.tools,
    "groups-consumers": groups.consumers,
    "groups-commits": groups.commits,
    "groups-tools": groups.tools,
    "shares": shares.shares,
    "transactions-single": transactions.single,
    "transactions-cluster": transactions.cluster,
}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--rounds", type=int, default=3, help="How often each side is measured.")
    parser.add_argument("--scale", type=float, default=1.0, help="Below 1: fewer records, and shorter runs.")
    parser.add_argument("--directory", type=Path, help="For the data of both systems. Default: a temporary one.")


def measure(name: str, rounds: int, scale: float, data_directory: Path | None) -> list[Row]:
    """Run a part, and print its rows as they come, under the subject of their table."""
    rows: list[Row] = []
    with (
        tempfile.TemporaryDirectory(prefix=f"kcli-perf-{name}-", dir=data_directory) as directory,
        ExitStack() as stack,
    ):
        for row in ALL[name](Bench(stack, Path(directory), rounds, scale)):
            if not rows or row.table != rows[-1].table:
                say(f"\n{row.table.subject if row.table else name}")
            say(str(row))
            rows.append(row)
    return rows


def say(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()
