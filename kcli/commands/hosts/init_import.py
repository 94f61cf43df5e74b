"""kcli hosts init, import: print the inventory of a cluster."""

import os
from collections.abc import Sequence

import click

from kcli.client.connection import properties
from kcli.command_line import argparse4j, options
from kcli.errors import Failure
from kcli.files import documents, yaml_edits
from kcli.hosts.plan import import_properties
from kcli.hosts.plan.description import new_description
from kcli.printing import print_message, print_result

INIT_EXAMPLES = """
    kcli hosts init h1 h2 h3 > cluster.yaml
    kcli hosts init --cores 4 h1 h2 h3 > cluster.yaml
"""
IMPORT_EXAMPLES = """
    kcli hosts import h1.properties h2.properties h3.properties > cluster.yaml
    kcli hosts import h1=a/server.properties h2=b/server.properties --cluster-id 8oKgTfwXTvOPGWGdX6gbcQ
"""


@click.command(cls=argparse4j.Tool, examples=INIT_EXAMPLES)
@click.argument("names", metavar="HOST...", nargs=-1, required=True)
@click.option("--cores", type=options.INT, metavar="N", default=1, help="Number of brokers per host. Default: 1.")
def init(names: Sequence[str], cores: int) -> None:
    """Print the inventory of a new cluster. Edit it and keep it: its cluster_id identifies the data on the hosts.

    All hosts are brokers, and the first three are also controllers; with fewer than three hosts, only one is. A broker
    uses one CPU core, so larger hosts can run several. The replicas of a partition are still placed on different hosts.
    """
    import yaml  # slow to import

    from kcli.server_files import new_id

    text = new_description(names, new_id(), cores)
    documents.check(yaml.safe_load(text), "hosts", "The description")
    print_result(text, nl=False)


@click.command("import", cls=argparse4j.Tool, examples=IMPORT_EXAMPLES)
@click.argument("files", metavar="[HOST=]FILE...", nargs=-1, required=True)
@click.option(
    "--cluster-id",
    metavar="ID",
    help="The id of the existing cluster. Default: a new id, for a new cluster with the same layout.",
)
def import_(files: Sequence[str], cluster_id: str | None) -> None:
    """Print the inventory of an existing KRaft or ZooKeeper cluster, from the server.properties of all its nodes.

    Standard error shows what you must do before `kcli hosts up`, and what would change.
    """
    from kcli.server_files import new_id, unknown_node_configs

    document, notes = import_properties.describe_nodes(
        list(map(_read_file, files)),
        cluster_id or new_id(),
        lambda name: not unknown_node_configs({name: ""}),
        is_new=cluster_id is None,
    )
    documents.check(document, "hosts", "The description")
    print_result(import_properties.format_description(document, yaml_edits.flow_text), nl=False)
    for note in notes:
        print_message(note)


def _read_file(argument: str) -> import_properties.File:
    """Read [HOST=]FILE. Raises Failure, ConfigurationError."""
    from kcli_protocol.properties import BadProperties, encoding_note, parse

    host, equals, path = (None, "", argument) if os.path.exists(argument) else argument.partition("=")
    if host is not None and not equals:
        host = None
        path = argument
    try:
        configs = parse(properties.read(path))
    except BadProperties as error:
        raise Failure(f"{path}, line {error.line}: {error}") from error
    if note := encoding_note(configs, path):
        print_message(note)
    return import_properties.File(path, host, configs)
