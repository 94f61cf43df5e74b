"""Users' descriptions can be changed and keep their comments."""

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
    """The text with other hosts; None takes one away."""
    document = yaml_values.read_yaml(text)
    document["hosts"] = {name: host for name, host in {**document["hosts"], **hosts}.items() if host is not None}
    return apply_values(text, document, "it")


def test_a_host_joins_and_another_leaves() -> None:
    text = changed(INIT, **{"2": None, "h4": {"id": 4, "roles": ["broker"]}})
    assert text == INIT.replace('  "2": {id: 2}  # near the door\n', "").replace(
        "# the end", "  h4: {id: 4, roles: [broker]}\n# the end"
    )


def test_a_value_within_a_host_changes() -> None:
    text = changed(INIT, h1={"id": 1, "roles": ["controller"]}, h3={"id": 3, "rack": "a"})
    assert text == re.sub(r"roles: .*]", "roles: [controller]", INIT).replace(
        "    settings:\n      num.partitions: 4\n", "    rack: a\n"
    )


def test_a_new_name_at_the_top_stands_before_the_hosts() -> None:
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


def test_lists_with_dashes() -> None:
    """As in files of Ansible and Kubernetes, and as PyYAML writes them."""
    text = changed(
        BLOCKS,
        h1={"id": 1, "roles": ["broker", "controller"], "directories": ["/disk2"], "rack": "2026-01-01"},
        h2={"roles": ["broker", "controller"]},
    )
    assert text == BLOCKS.replace("    - broker  # always\n", "    - broker  # always\n    - controller\n").replace(
        "      - /disk1\n", ""
    ).replace("      - broker", "      - broker\n      - controller\n")


@pytest.mark.parametrize("ends", ["\n", "\r\n", ""])
def test_forms_that_people_write(ends: str) -> None:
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
