"""The run time of short commands beside kcat, which is a small C program. Both use a kcli broker."""

import shutil
from collections.abc import Iterator
from functools import partial

from benchmarks.commands import PARTITIONS
from benchmarks.support import perf_tools
from benchmarks.support.measures import output, run_time_s
from benchmarks.support.rounds import Bench, Row, Table, Unavailable, in_turn
from tests.support.workloads.clients import create_topic, produce


def version() -> str:
    """Raises Unavailable if kcat is not installed."""
    if shutil.which("kcat") is None:
        raise Unavailable("kcat is not on the PATH. Install it, for example with: apt-get install kcat")
    return output(["kcat", "-V"])[0].partition("Version ")[2].split()[0]


def run_times(bench: Bench) -> Iterator[Row]:
    version()
    bootstrap = bench.ours.bootstrap
    topic = create_topic(bootstrap, partitions=PARTITIONS)
    assert not produce(bootstrap, topic, [b"record"]).errors
    cases = {
        "`topics --describe` and `kcat -L`, 1 topic": ("topics --describe", "-L"),
        "`consume` and `kcat -C`, 1 record": (f"consume {topic} -n 1", f"-C -t {topic} -o beginning -c 1"),
    }
    for what, (our_line, kcat_line) in cases.items():
        ours = partial(run_time_s, perf_tools.ours(*our_line.split(), "-b", bootstrap))
        theirs = partial(run_time_s, ["kcat", *kcat_line.split(), "-b", bootstrap])
        yield Row(f"Run time of {what}", "s", in_turn(bench.rounds, ours, theirs), table=Table.KCAT)
