"""Dry runs change nothing, and on a terminal they all end with the same sentence."""

import os
import pwd

import pytest

from kcli.hosts.plan.host_files import NODES
from tests.support.fake_admin.world import Script
from tests.support.machines.systems import linux_only
from tests.support.running.terminal import TerminalText
from tests.support.servers.nodes import CLUSTER_ID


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
def test_dry_run_output_ends_with_a_single_nothing_was_changed(line, tmp_path, monkeypatch):
    script = Script(tmp_path)
    script("broker 1 2 3\ntopic orders 2:12:12\nlog orders 0 0 20\ngroup billing Classic consumer Empty")
    script("file kafka.yaml 'topics: {refunds: {partitions: 1}}'")
    monkeypatch.setattr("io.StringIO", TerminalText)
    printed = [text for text in script(f"kcli {line}").splitlines() if not text.startswith("!")]
    assert printed[-1] == "Nothing was changed."
    assert [text for text in printed[:-1] if "nothing" in text.lower()] == []


def test_the_closing_sentence_follows_what_a_preview_prints_on_standard_error(tmp_path, monkeypatch):
    script = Script(tmp_path)
    script("broker 1\ntopic orders 1:1:1\nlog orders 0 0 20")
    screen = TerminalText()
    monkeypatch.setattr("io.StringIO", lambda: screen)
    script("kcli delete-records orders --before latest --dry-run")
    assert screen.getvalue().endswith("Counts include transaction markers.\nNothing was changed.\n")


def test_a_dry_run_formats_no_directory(tmp_path):
    data = tmp_path / "data"
    configs = f"process.roles=broker\nnode.id=1\ncontroller.quorum.voters=2@localhost:9093\nlog.dirs={data}\n"
    (tmp_path / "server.properties").write_text(f"{configs}controller.listener.names=CONTROLLER\n")
    printed = Script(tmp_path)(f"kcli storage format -t {CLUSTER_ID} -c server.properties --dry-run")
    assert printed.splitlines()[0].endswith(f"data for node 1 of the cluster {CLUSTER_ID}.")
    assert not data.exists()


@pytest.mark.parametrize(
    ("action", "changes"),
    [
        ("start", ["Would start the nodes of 127.0.0.1."]),
        ("stop", []),
        ("restart", ["Would stop all nodes at once, and start them again."]),
    ],
)
@linux_only("this machine plays the host")
def test_dry_run_of_the_hosts_command_changes_no_files_on_the_remote_host(action, changes, tmp_path, monkeypatch):
    try:
        pwd.getpwuid(os.getuid())
    except KeyError:
        pytest.skip("this user has no name, unlike any user of SSH")
    # This ssh runs its last argument, the agent, on this machine.
    (tmp_path / "ssh").write_text('#!/bin/sh\nfor command; do :; done\nexec sh -c "$command"\n')
    (tmp_path / "ssh").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    home = tmp_path / "host"
    home.mkdir()
    (home / NODES).write_text("")
    hosts = "hosts: {127.0.0.1: {id: 1, roles: [broker, controller]}}"
    (tmp_path / "cluster.yaml").write_text(f"version: 1\ncluster_id: {CLUSTER_ID}\ndirectory: {home}\n{hosts}\n")
    printed = Script(tmp_path)(f"kcli hosts {action} --yes --dry-run")
    assert printed.splitlines() == [*changes, "Nothing was changed."]
    assert os.listdir(home) == [NODES]
