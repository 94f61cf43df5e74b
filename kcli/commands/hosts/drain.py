"""kcli hosts drain."""

import click

from kcli.cluster import node_configs
from kcli.cluster.cluster_health import describe_topics
from kcli.command_line import argparse4j, options
from kcli.command_line.option_types import BYTE_RATE_TEXT
from kcli.commands.hosts.description_file import file_option, read_cluster
from kcli.errors import SUCCESS, Failure
from kcli.hosts.plan.description import choose_hosts
from kcli.hosts.plan.lost_partitions import partitions_on
from kcli.hosts.sessions import approve_change
from kcli.printing import print_message

EXAMPLES = """
    kcli hosts drain h2 --throttle 50MB
    kcli hosts drain h2 --dry-run
"""


@click.command(cls=argparse4j.Tool, examples=EXAMPLES)
@click.argument("name", metavar="HOST")
@click.option("--throttle", type=BYTE_RATE_TEXT, help="Replication throttle: 5000000, 50MB, 1GiB/s.")
@options.dry_run
@options.yes
@file_option
def drain(name: str, throttle: str | None, dry_run: bool, yes: bool, path: str) -> int:
    """Reassign all replicas of a host to the other hosts, like kcli reassign drain.

    To resume after an interruption, run the command again. The host stays in the cluster until kcli hosts remove. If it
    is offline, the data is copied from the other replicas.
    """
    cluster = read_cluster(path)
    (host,) = choose_hosts(cluster, [name])
    other_nodes = [node for node in cluster.nodes if node.id not in host.brokers and node.port is not None]
    if not host.brokers or not other_nodes:
        raise Failure(f"{name} is {'the only' if host.brokers else 'not a'} broker: there is nothing to reassign.")
    bootstrap = ["--bootstrap-server", node_configs.bootstrap_servers(other_nodes)]
    topics = describe_topics(other_nodes)
    if topics is not None and not partitions_on(topics, host.brokers)[0]:
        print_message(f"{name} holds no partitions.", on_stdout=True)
        return SUCCESS
    brokers = list(map(str, host.brokers))
    limits = ["--throttle", throttle] if throttle is not None else []
    if dry_run:
        return _reassign(["drain", *brokers, *limits, *bootstrap])
    approve_change(cluster)
    return _reassign(["drain", *brokers, "--execute", *["--yes"] * yes, "--watch", *limits, *bootstrap])


def _reassign(words: list[str]) -> int:
    from kcli.commands import reassign_partitions  # the other subcommands of `hosts` do not need it

    return options.run_command(reassign_partitions.command, "reassign-partitions", words)
