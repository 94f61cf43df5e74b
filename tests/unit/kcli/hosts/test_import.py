"""Cluster descriptions (cluster.yaml) that are imported from the server.properties of existing clusters.

import    lines `== [HOST=]PATH`, each followed by the configs of a node; prints the description, then the notes
"""

from pathlib import Path

import pytest

from kcli.errors import Failure
from kcli.files import documents, yaml_edits
from kcli.hosts.plan import import_properties
from kcli.server_files import unknown_node_configs
from kcli_protocol.properties import parse
from tests.support.golden_files import datadriven

CLUSTER_ID = "8oKgTfwXTvOPGWGdX6gbcQ"


def import_files(*files: import_properties.File) -> str:
    try:
        document, notes = import_properties.describe_nodes(
            files, CLUSTER_ID, lambda name: not unknown_node_configs({name: ""}), is_new=True
        )
    except Failure as failure:
        return "\n".join(failure.lines)
    documents.check(document, "hosts", "it")
    return import_properties.format_description(document, yaml_edits.flow_text) + "\n".join(notes)


def run(command: str) -> str:
    files = []
    for part in command.removeprefix("import\n== ").split("\n== "):
        first, _, text = part.partition("\n")
        host, equals, path = first.rpartition("=")
        files.append(import_properties.File(path, host if equals else None, parse(text)))
    return import_files(*files)


def test_imported_cluster_descriptions_match_the_expected_output(rewrite: bool) -> None:
    datadriven.run(Path(__file__).parent / "import.txt", run, rewrite=rewrite)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "latin-1"])
@pytest.mark.parametrize("ends", ["\n", "\r\n", "\r"])
def test_properties_are_imported_in_any_encoding_and_line_ending(encoding: str, ends: str) -> None:
    lines = [
        "# für h1",
        "broker.id = 7",
        "listeners=PLAINTEXT://h1:9092",
        "log.dirs=/a, \\",
        "  /b",
        "broker.rack=Köln",
    ]
    text = import_files(import_properties.File("it", None, parse(ends.join(lines).encode(encoding))))
    assert "h1: {id: 7, roles: [broker, controller], directories: [/a, /b], rack: Köln}" in text
