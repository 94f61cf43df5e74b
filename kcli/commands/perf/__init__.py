"""kcli perf: all performance tools. `kcli.cli` adds Kafka's two tests as `produce` and `consume`."""

import click

from kcli.command_line import options
from kcli.commands.perf import compare_plot, max_rate, merge, mixed, sweep

EXAMPLES = """
    kcli perf produce first --num-records 10k --throughput 1MB/s
    kcli perf consume first
    kcli perf max --p99 50ms
    kcli perf produce --num-records 5000000 --json > run1.json
    kcli perf compare run1.json run2.json
    kcli perf merge host1.json host2.json > all.json
    kcli perf plot run1.json
    kcli perf sweep --num-records 200000 --batch-sizes 16384,131072 --acks 1,all --compressions none,lz4
    kcli perf mixed --num-records 100000 --throughput 20000
"""
SPELLINGS = options.Spellings(
    hints=dict.fromkeys(("latency", "e2e"), "For the end-to-end latency, write 'mixed' instead, or use 'e2e-latency'.")
)


@click.group(cls=options.ToolGroup, examples=EXAMPLES, spellings=SPELLINGS)
def command() -> None:
    """Benchmark producers and consumers, find the maximum throughput, and compare, merge or plot runs."""


for _subcommand in (
    max_rate.command,
    merge.merge,
    compare_plot.compare,
    compare_plot.plot,
    sweep.sweep,
    mixed.mixed,
):
    command.add_command(_subcommand)
