"""Edits of a user's YAML cluster description preserve its comments."""

import re

import pytest
import yaml

from kcli.errors import Failure
from kcli.files import yaml_values
from kcli.files.yaml_edits import apply_values

INIT = """\
# A Kafka cluster.
version: 1
settings: {}  # of all nodes
hosts:  # each may have: rack
  h1: {id: 1, roles: [broker, controller]}
  # the old machine
  "2": {id: 2}  # near the door
  h3:
    id: 3
    settings:
      num.partitions: 4
# the end
"""


def changed(text: str, **hosts: object) -> str:
    """Return the YAML with these hosts added or replaced; a value of None removes the host."""
    document = yaml_values.read_yaml(text)
    document["hosts"] = {name: host for name, host in {**document["hosts"], **hosts}.items() if host is not None}
    return apply_values(text, document, "it")


def test_adding_and_removing_hosts_preserves_the_rest_of_the_yaml() -> None:
    text = changed(INIT, **{"2": None, "h4": {"id": 4, "roles": ["broker"]}})
    assert text == INIT.replace('  "2": {id: 2}  # near the door\n', "").replace(
        "# the end", "  h4: {id: 4, roles: [broker]}\n# the end"
    )


def test_changing_a_host_value_preserves_the_rest_of_the_yaml() -> None:
    text = changed(INIT, h1={"id": 1, "roles": ["controller"]}, h3={"id": 3, "rack": "a"})
    assert text == re.sub(r"roles: .*]", "roles: [controller]", INIT).replace(
        "    settings:\n      num.partitions: 4\n", "    rack: a\n"
    )


def test_new_top_level_key_is_inserted_before_hosts() -> None:
    assert apply_values(INIT, {**yaml.safe_load(INIT), "quorum": "dynamic"}, "it") == INIT.replace(
        "hosts:", "quorum: dynamic\nhosts:"
    )


BLOCKS = """\
hosts:
  h1:
    id: 1
    roles:  # of the first
    - broker  # always
    directories:
      - /disk1
      - /disk2
    rack: 2026-01-01
  h2:
    roles:
      - broker"""


def test_block_sequences_are_edited_in_place() -> None:
    """Ansible and Kubernetes files use this style, and PyYAML writes it."""
    text = changed(
        BLOCKS,
        h1={"id": 1, "roles": ["broker", "controller"], "directories": ["/disk2"], "rack": "2026-01-01"},
        h2={"roles": ["broker", "controller"]},
    )
    assert text == BLOCKS.replace("    - broker  # always\n", "    - broker  # always\n    - controller\n").replace(
        "      - /disk1\n", ""
    ).replace("      - broker", "      - broker\n      - controller\n")


@pytest.mark.parametrize("ends", ["\n", "\r\n", ""])
def test_flow_style_crlf_bom_and_json_documents_can_be_edited(ends: str) -> None:
    for text in (
        f"hosts: {{a: {{id: 1}}, b: {{id: 2}} }}{ends}",
        f"{{hosts: {{a: {{id: 1}}}}}}{ends}",
        f"hosts:{ends or chr(10)}  a: {{id: 1}}{ends}",
        f"\ufeffhosts:{ends or chr(10)}    a:{ends or chr(10)}        id: 1{ends}",
        '{"hosts": {"a": {"id": 1}}}',
    ):
        assert yaml.safe_load(changed(text, c={"id": 3}))["hosts"]["c"] == {"id": 3}
        assert yaml.safe_load(changed(text, a=None, c={"id": 3}))["hosts"].keys() >= {"c"}


def test_yaml_that_cannot_be_edited_is_reported() -> None:
    text = "hosts:\n  a: &a {id: 1}\n  b: *a\n"
    with pytest.raises(Failure, match="uses YAML syntax that kcli cannot edit"):
        apply_values(text, {"hosts": {"a": {"id": 1}, "b": {"id": 2}}}, "it")
