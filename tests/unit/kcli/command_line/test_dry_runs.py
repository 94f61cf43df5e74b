"""Dry runs change nothing, and on a terminal they all end with the same sentence."""

import io

import pytest

from tests.support.nodes import CLUSTER_ID
from tests.support.world import Script


class Terminal(io.StringIO):
    def isatty(self):
        return True


@pytest.mark.parametrize(
    "line",
    [
        "topics delete orders --dry-run",
        "configs alter orders --add-config segment.ms=1h --dry-run",
        "delete-records orders --before latest --dry-run",
        "leader-election --election-type preferred --all-topic-partitions --dry-run",
        "consumer-groups reset-offsets billing -t orders --to-earliest",
        "consumer-groups delete billing --dry-run",
        "manifest apply kafka.yaml --dry-run",
        "reassign drain 2",
    ],
)
def test_a_dry_run_says_once_and_last_that_nothing_was_changed(line, tmp_path, monkeypatch):
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 2:12:12\nlog orders 0 0 20\ngroup billing Classic consumer Empty")
    script("file kafka.yaml 'topics: {refunds: {partitions: 1}}'")
    monkeypatch.setattr("io.StringIO", Terminal)
    printed = [text for text in script(f"kcli {line}").splitlines() if not text.startswith("!")]
    assert printed[-1] == "Nothing was changed."
    assert [text for text in printed[:-1] if "nothing" in text.lower()] == []


def test_a_dry_run_formats_no_directory(tmp_path):
    data = tmp_path / "data"
    settings = f"process.roles=broker\nnode.id=1\ncontroller.quorum.voters=2@localhost:9093\nlog.dirs={data}\n"
    (tmp_path / "server.properties").write_text(f"{settings}controller.listener.names=CONTROLLER\n")
    printed = Script(tmp_path)(f"kcli storage format -t {CLUSTER_ID} -c server.properties --dry-run")
    assert printed.splitlines()[0].endswith(f"data for node 1 of the cluster {CLUSTER_ID}.")
    assert not data.exists()
