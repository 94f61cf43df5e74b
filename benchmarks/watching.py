"""python -m benchmarks.watching: what kcli monitor costs where a cluster is large (docs/reference/monitor.md).

Three nodes have TOPICS topics with PARTITIONS partitions each, and a group that reads each of them. Then the monitor
runs for a while: how long its looks take, how much memory it needs, and what a day of its history takes on disk.
The page is opened in chromium: how long its first view takes, and its memory after the refreshes of a day.
"""

import argparse
import os
import random
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from statistics import median
from urllib.error import HTTPError
from urllib.request import urlopen

from benchmarks.measures import cpu_s
from benchmarks.parts import say
from kcli.client.admin import connect
from kcli.client.connection import Connection, properties
from kcli.client.model import TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require
from kcli.monitor import samples
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.history import History
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import poll_once
from kcli.monitor.poller import Poller
from tests.support import ROOT
from tests.support.running.browser import launch, open_tab
from tests.support.running.monitor_page import response_text, running_monitor
from tests.support.servers.cluster import Cluster
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic

TOPICS, PARTITIONS = 1_000, 10
POLLS, IDLE_S, INTERVAL_S = 10, 20, 10
MINUTE_MS, MINUTES = 60_000, 24 * 60
FIRST_VIEW = "() => document.querySelector('main tbody th a') && performance.now()"  # ms since the page was requested


def fill(bootstrap: str) -> None:
    """Create the topics, and for each a group with committed offsets."""
    for number in range(TOPICS):
        create_topic(bootstrap, f"topic-{number}", PARTITIONS, 3)
    with connect(Connection(properties.parse_addresses(bootstrap), {})) as admin:
        for number in range(TOPICS):
            offsets = {TopicPartition(f"topic-{number}", index): CommittedOffset(0) for index in range(PARTITIONS)}
            rejected = [
                error
                for error in require(
                    admin.alter_group_offsets({f"group-{number}": offsets})[f"group-{number}"]
                ).values()
                if error
            ]
            assert not rejected, rejected


def costs(cluster: Cluster, what: Callable[[], object]) -> str:
    """Measure the elapsed time of `what`, and its CPU time, which other load on the machine distorts least."""

    def brokers_s() -> float:
        return sum(cpu_s(node.pid) for node in cluster.nodes)

    start = brokers_s()
    time.sleep(IDLE_S)
    idle = (brokers_s() - start) / IDLE_S
    what()  # connects, and fetches rarely changing data
    took, start, ours = list[float](), brokers_s(), time.process_time()
    for _ in range(POLLS):
        began = time.monotonic()
        what()
        took.append(time.monotonic() - began)
    ours = (time.process_time() - ours) / POLLS
    theirs = (brokers_s() - start - idle * sum(took)) / POLLS
    return f"takes {median(took):.1f} s; of processors {ours:.2f} s here, {theirs:.2f} s in the brokers"


def poll_costs(cluster: Cluster) -> Iterator[str]:
    """Measure what the monitor does every ten seconds (a poll) and every minute (the doctor's checks)."""
    connection = Connection(properties.parse_addresses(cluster.bootstrap), {})
    with connect(connection) as admin:
        poller = Poller(admin)
        yield f"a look {costs(cluster, lambda: poller.read_unread_records(poller.poll()))}"
    doctor_loop = DoctorLoop(MonitoredCluster("here", connection, (), connect).take_snapshot)
    yield f"kcli doctor's checks: {costs(cluster, doctor_loop.run_once)}"


def memory(bootstrap: str, directory: str, seconds: float) -> str:
    """Run the monitor for `seconds` while requesting its views like a user, and report its peak memory."""
    line = ["monitor", "--port", "0", "--interval", str(INTERVAL_S), "--bootstrap-server", bootstrap]
    env = {**os.environ, "PYTHONPATH": str(ROOT), "XDG_STATE_HOME": directory, "PYTHONUNBUFFERED": "1"}
    with subprocess.Popen([sys.executable, "-m", "kcli", *line], stdout=subprocess.PIPE, text=True, env=env) as process:
        try:
            assert process.stdout
            url, end = process.stdout.readline().strip(), time.monotonic() + seconds
            while time.monotonic() < end:
                time.sleep(INTERVAL_S)
                for view in ("overview", "topics?sort=bytes", "groups?sort=lag"):
                    with suppress(HTTPError):  # the first poll has not finished
                        urlopen(f"{url}api/{view}").read()
            peak = _memory_mb(process.pid, "VmHWM")
        finally:
            process.terminate()
    return f"the monitor needs up to {peak} MB of memory"


def page(bootstrap: str, directory: Path, refreshes: int) -> Iterator[str]:
    """Measure the page's first view, and its memory after back-to-back refreshes, changing view every hundredth."""
    views = ("", "topics", "topic?name=topic-0", "groups", "group?name=group-0", "brokers")
    with running_monitor(directory, "--bootstrap-server", bootstrap) as url, launch() as browser:
        until(lambda: response_text(url, "overview"), 120, "the first poll")
        first_views_ms = []
        for _ in range(POLLS):
            with open_tab(browser, url) as tab:
                first_views_ms.append(tab.wait_for_function(FIRST_VIEW).json_value())
        yield f"the page's first view takes {median(first_views_ms):.0f} ms"
        with open_tab(browser, url) as tab:
            for number in range(refreshes):
                if number % 100 == 0:
                    tab.goto(f"{url}#/{views[number // 100 % len(views)]}")
                with tab.expect_request_finished(lambda request: "/api/overview" in request.url):
                    tab.evaluate("document.dispatchEvent(new Event('visibilitychange'))")
            processes = browser.new_browser_cdp_session().send("SystemInfo.getProcessInfo")["processInfo"]
            most = max(_memory_mb(process["id"], "RssAnon") for process in processes if process["type"] == "renderer")
            yield f"after {refreshes} refreshes the page's process has {most} MB of memory of its own"


def _memory_mb(pid: int, field: str) -> int:
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(field)) // 1000


def day(bootstrap: str, directory: Path) -> str:
    """Measure the size of one day of history, with values that change in every sample."""
    with connect(Connection(properties.parse_addresses(bootstrap), {})) as admin:
        first = samples.take_sample(poll_once(admin, 0.1))
    path, chance = directory / "day.sqlite", random.Random(1)
    history = History(str(path))
    hours = range(0, MINUTES * MINUTE_MS, MINUTE_MS)
    for at_ms in [*hours[:-60], *range(hours[-60], hours[-1], 1000 * INTERVAL_S)]:  # the last hour keeps every poll
        history.add(at_ms, {partition: value + chance.randrange(100_000) for partition, value in first.items()})
    history.close()
    return f"a day of {len(first)} series takes {path.stat().st_size / 1e6:.0f} MB"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.watching", description=__doc__)
    parser.add_argument("--seconds", type=float, default=180)
    parser.add_argument(
        "--refreshes", type=int, default=MINUTES * 60 // INTERVAL_S, help="of the page; default: a day's"
    )
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="kcli-watching-") as name:
        directory = Path(name)
        lasting = {"offsets.topic.replication.factor": "3"}
        with Cluster(directory, properties=lasting) as cluster:
            fill(cluster.bootstrap)
            until(lambda: not cluster.view().lagging, 120, "every replica to be in sync")
            say(f"{TOPICS * PARTITIONS} partitions, {TOPICS} groups")
            for line in poll_costs(cluster):
                say(line)
            say(memory(cluster.bootstrap, name, args.seconds))
            for line in page(cluster.bootstrap, directory, args.refreshes):
                say(line)
            say(day(cluster.bootstrap, directory))


if __name__ == "__main__":
    main()
