"""kcli cluster: run a local cluster; and the commands of bin/kafka-cluster.sh for any cluster."""

import click

from kcli.command_line import argparse4j
from kcli.commands.cluster import add_remove, clone, for_tests, kafka_cluster, partition, single_nodes, up
from kcli.commands.cluster.fault import fault
from kcli.commands.cluster.requests import requests
from kcli.commands.cluster.rolling_restart import rolling_restart
from kcli.commands.cluster.status import status
from kcli.commands.cluster.user import user

EXAMPLES = """
    kcli cluster up --brokers 3
    kcli cluster up --port 19092 --dir /tmp/other --config log.retention.hours=1
    kcli cluster up --from prod --topic orders --since -2h; kcli cluster pull
    kcli cluster status
    kcli cluster kill 0; kcli cluster start 0
    kcli cluster rolling-restart
    kcli cluster add; kcli reassign balance --execute
    kcli cluster partition 0 1,2; kcli cluster heal
    kcli cluster fault --request Produce --lose-response --times 1
    kcli cluster requests --follow
    kcli cluster logs 0 -f
    kcli cluster down; kcli cluster wipe
    kcli cluster cluster-id --bootstrap-server localhost:9092
"""
KAFKA_COMMANDS = ("cluster-id", "list-endpoints", "api-versions", "unregister", "unregister-controller")
LIST_NOTE = "list is short for list-endpoints: the brokers of one cluster. Local clusters: kcli cluster status --all"


@click.group(cls=argparse4j.ToolGroup, examples=EXAMPLES, abbreviated=KAFKA_COMMANDS, misleading={"list": LIST_NOTE})
def command() -> None:
    """Run a local cluster; or query any cluster (cluster-id, list-endpoints, api-versions), and unregister its nodes.

    Only processes that kcli cluster has started are ever stopped. --dir names the folder of the cluster; several
    clusters can run at the same time, each with its own folder and ports.
    """


for _subcommand in (
    up.up,
    up.down,
    clone.pull,
    status,
    single_nodes.start,
    single_nodes.stop,
    single_nodes.kill,
    single_nodes.pause,
    single_nodes.resume,
    single_nodes.logs,
    rolling_restart,
    add_remove.add,
    add_remove.remove,
    fault,
    requests,
    partition.partition,
    partition.heal,
    for_tests.wait,
    for_tests.compact,
    for_tests.reset,
    user,
    up.wipe,
    kafka_cluster.cluster_id,
    kafka_cluster.list_endpoints,
    kafka_cluster.api_versions,
    kafka_cluster.unregister,
    kafka_cluster.unregister_controller,
):
    command.add_command(_subcommand)
