"""The sequential round trips of commands, which determine their run time on a distant cluster.

No time is measured. A simulated cluster responds only when all threads of the command wait, and then to all requests
together: that is one round trip. The handshakes of TCP are not counted.
"""

import json
import math
import os
import socket
from contextlib import suppress
from itertools import pairwise
from pathlib import Path

import pytest

from kcli import list_view
from kcli.client.admin import routing
from tests.campaigns.interrupted_changes.cluster import Cluster, Layout
from tests.campaigns.interrupted_changes.site import CLUSTER_IDS, Observer, Site
from tests.support.machines.systems import linux_only

pytestmark = [pytest.mark.long, linux_only("it reads /proc")]

# The numbers of brokers, partitions and groups. A request looks up timestamps in at most 50 partitions.
SIZES = {"small": (2, 4, 2), "large": (6, 330, 30)}
BUDGETS = {
    "topics --list": 2,
    "topics list --sizes": 9,
    "topics list --traffic": 13,
    "log-dirs --describe": 4,
    "brokers --output json": 8,
    "broker-api-versions": 3,
    "get-offsets --time 1000000000000": 7,  # the last checks the partitions without such a record
    "lag group-0 --interval 0": 16,
    "lag --interval 0": 10,
    "consumer-groups --describe --all-groups": 10,
    "consumer-groups --reset-offsets --all-groups --all-topics --to-offset 1 --execute": 18,
    "consumer-groups undo --dry-run": 14,
    "doctor": 23,
    "monitor --once --interval 0": 43,
    "reassign balance": 16,
    "reassign-partitions --generate --topics-to-move-json-file topics.json --broker-list 0,1": 9,
    "reassign-partitions --execute --reassignment-json-file plan.json --throttle 50000000": 13,
    "reassign status": 8,
}
# These run with a terminal, on which they show the freed space and each group's unread records.
PREVIEW_BUDGETS = {
    "topics delete orders": 15,
    "delete-records orders --before latest": 17,
    "configs alter orders retention.ms=1": 21,
    "configs alter orders retention.bytes=1": 21,
}
# The views of a terminal.
VIEW_BUDGETS = {
    "topics": 7,
    "topics orders": 9,
    "groups": 7,
    "groups group-0": 9,
    "lag": 10,
    "transactions": 4,
    "brokers": 7,
    "brokers 1": 7,
    "configs": 5,
    "quotas": 3,
    "features": 3,
}
# The longest poll also sets the throttles, and starts the moves.
POLL_BUDGET = 20


class RoundTrips(Observer):
    def __init__(self):
        self.rounds = []  # the names of the requests in each

    def ready_connections(self, pid, poll):
        if not is_waiting(pid):
            os.sched_yield()
            return []
        connections = poll()
        if any(map(has_request, connections)):
            self.rounds.append(set())
        return connections

    def on_request(self, request, forward):
        self.rounds[-1].add(request.name)
        return forward()


def has_request(connection):
    with suppress(ConnectionError):
        return bool(connection.recv(1, socket.MSG_PEEK))
    return False


def is_waiting(pid):
    """Whether all threads sleep. A status counts context switches, so two equal ones show that nothing ran between."""
    try:
        first, second = ([path.read_text() for path in Path(f"/proc/{pid}/task").glob("*/status")] for _ in range(2))
    except FileNotFoundError, ProcessLookupError:  # a thread has just ended
        return False
    return first == second and all("State:\tS" in status for status in first)


class SpreadCoordinators(Cluster):
    def config(self, node):
        return f"{super().config(node)}offsets.topic.num.partitions={self.layout.brokers}\n"


@pytest.fixture(scope="module", params=SIZES)
def site(request, tmp_path_factory):
    brokers, partitions, groups = SIZES[request.param]
    directory = tmp_path_factory.mktemp("site")
    moves = [{"topic": "orders", "partition": index, "replicas": [(index + 1) % brokers]} for index in range(brokers)]
    (directory / "plan.json").write_text(json.dumps({"version": 1, "partitions": moves}))
    (directory / "topics.json").write_text(json.dumps({"version": 1, "topics": [{"topic": "orders"}]}))
    (directory / "records").write_text("".join(f"{number}\tvalue\n" for number in range(100)))
    site = Site(Layout(brokers), directory, SpreadCoordinators, CLUSTER_IDS[:1])
    group_options = " ".join(f"--group group-{number}" for number in range(groups))
    for line in (
        f"context set simulated -b {site.address}",
        f"topics --create --topic orders --replica-assignment {','.join(map(str, range(brokers)))}",
        f"topics --create --topic events --partitions {partitions}",
        f"consumer-groups --reset-offsets {group_options} --topic orders --to-earliest --execute",
        "console-producer --topic orders --reader-property parse.key=true < records",
    ):
        site.require([line], directory)
        site.pass_time(1)
    yield site
    site.close()


@pytest.mark.parametrize(("line", "budget"), BUDGETS.items())
def test_a_command_has_the_same_budget_on_a_small_and_on_a_large_cluster(site, line, budget, monkeypatch):
    site.pass_time(1)  # a move that ends between two requests would cost a third, which confirms the replicas
    observer = RoundTrips()
    monkeypatch.setattr(routing, "CACHE_AGE_S", math.inf)  # a slow machine must not add lookups
    result = site.run(line, site.directory, observer)
    assert result.code in (0, 2), result.output  # 2: doctor has findings
    assert len(observer.rounds) <= budget, ", ".join(
        "+".join(sorted(names)) or "handshake" for names in observer.rounds
    )


@pytest.mark.parametrize(("line", "budget"), PREVIEW_BUDGETS.items())
def test_a_preview_of_a_deletion_has_the_same_budget_on_both_clusters(site, line, budget, monkeypatch):
    observer = RoundTrips()
    monkeypatch.setattr(routing, "CACHE_AGE_S", math.inf)
    result = site.run(f"{line} --dry-run", site.directory, observer, is_typed=True)
    assert "on all replicas" in result.output
    assert "Group group-0 has not read" in result.output
    assert len(observer.rounds) <= budget, observer.rounds


@pytest.mark.parametrize(("line", "budget"), VIEW_BUDGETS.items())
def test_a_view_has_the_same_budget_on_both_clusters(site, line, budget, monkeypatch):
    observer = RoundTrips()
    monkeypatch.setattr(routing, "CACHE_AGE_S", math.inf)
    monkeypatch.setattr(list_view, "PATIENCE_S", math.inf)
    monkeypatch.setattr(list_view, "CALL_MS", 60_000)
    result = site.run(line, site.directory, observer, is_typed=True)
    assert result.code == 0, result.output
    assert "?" not in result.output
    assert len(observer.rounds) <= budget, observer.rounds


def test_a_poll_of_a_running_reassignment_has_the_same_budget_on_both_clusters(site, monkeypatch):
    brokers = len(json.loads((site.directory / "plan.json").read_text())["partitions"])
    moves = [
        {"topic": "orders", "partition": index, "replicas": [index, (index + 1) % brokers]} for index in range(brokers)
    ]
    (site.directory / "copies.json").write_text(json.dumps({"version": 1, "partitions": moves}))
    site.pass_time(10)
    observer = RoundTrips()
    monkeypatch.setattr(routing, "CACHE_AGE_S", math.inf)
    result = site.run("reassign apply copies.json --throttle 50MB --yes", site.directory, observer)
    assert result.code == 0, result.output
    # Each poll lists the reassignments.
    polls = [number for number, names in enumerate(observer.rounds) if "ListPartitionReassignments" in names]
    assert max(end - start for start, end in pairwise(polls)) <= POLL_BUDGET, observer.rounds
