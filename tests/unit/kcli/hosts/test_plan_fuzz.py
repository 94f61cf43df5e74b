"""Cluster descriptions with random mistakes are either accepted or rejected with a Failure."""

import contextlib
import random
from pathlib import Path
from typing import Any

import pytest
import yaml

from kcli.errors import Failure
from kcli.files import documents
from kcli.files.yaml_edits import apply_values
from kcli.hosts.plan import host_files, membership
from kcli.hosts.plan.description import parse_description
from tests.support.thorough import seeds

TEXT = """\
version: 1
cluster_id: 8oKgTfwXTvOPGWGdX6gbcQ
directory: /var/lib/kafka
port: 9092
quorum: dynamic
settings: {num.partitions: 3, min.insync.replicas: "2"}
environment: {KAFKA_OPTS: -Da=b}
hosts:
  h1: {id: 1, roles: [broker, controller], rack: a}
  h2:  # the second
    id: [2, 5]
    roles:
    - broker
    - controller
    directories: [/disk1, "/disk 2"]
  h3: {id: 3, address: h3.example.org, ssh: admin@h3, settings: {num.io.threads: 4}}
"""
ODD = [
    None, True, 0, -1, 1 << 40, 2.5, float("inf"), "", "0", "no", "a,b", "a\nb", "/", "//", "h1", "\ud83d\ude00", "ü",
    "%s", "{}", [], [[]], [1, 1], ["broker"], {}, {"a": {}}, {"id": 1}, "::1", "-x", "9092", 65_535, 9092, 9093,
]  # fmt: skip
PIECES = [
    "{",
    "}",
    "[",
    "]",
    ":",
    "- ",
    "  ",
    "\n",
    "\t",
    '"',
    "'",
    "#",
    "&a ",
    "*a",
    "!!int ",
    "? ",
    "|",
    "0x_",
    "\x00",
    "1:30",
    "<<: ",
]


def parts(value: Any) -> list[tuple[Any, Any]]:
    """List every value in a document as (container, key or index)."""
    if not isinstance(value, dict | list):
        return []
    keys = list(value) if isinstance(value, dict) else list(range(len(value)))
    return [(value, key) for key in keys] + [place for key in keys for place in parts(value[key])]


def use(document: Any) -> None:
    """Process a cluster description as the commands do before they connect to a host."""
    documents.check(document, "hosts", "it")
    cluster = parse_description(document)
    for host in cluster.hosts:
        host_files.files(cluster, host, "1.0", python="/usr/bin/python3", keeper="", systemd=True)
    documents.check(membership.add_hosts(document, ["h9"], {}, controller=True), "hosts", "it")
    documents.check(membership.remove_host(document, cluster.hosts[0].name)[0], "hosts", "it")


@pytest.mark.parametrize("seed", seeds(4, thorough=10))
def test_cluster_description_with_random_values_is_accepted_or_rejected_cleanly(seed: int) -> None:
    rng = random.Random(seed)
    for _ in range(20):
        document = yaml.safe_load(TEXT)
        for _ in range(rng.randint(1, 2)):
            holder, key = rng.choice(parts(document))
            holder[key] = rng.choice(ODD)
        with contextlib.suppress(Failure):
            use(document)


@pytest.mark.parametrize("seed", seeds(4, thorough=10))
def test_cluster_description_with_random_text_edits_is_accepted_or_rejected_cleanly(seed: int, tmp_path: Path) -> None:
    rng, path = random.Random(seed), tmp_path / "cluster.yaml"
    for _ in range(10):
        text = TEXT
        for _ in range(rng.randint(1, 3)):
            at = rng.randrange(len(text))
            text = text[:at] + rng.choice([*PIECES, ""]) + text[at + rng.randint(0, 3) :]
        path.write_text(text)
        with contextlib.suppress(Failure):
            document = documents.load_yaml(str(path), "hosts")
            use(document)
            document_after = membership.add_hosts(document, ["h9"], {}, controller=True)
            assert yaml.safe_load(apply_values(text, document_after, "it")) == document_after
