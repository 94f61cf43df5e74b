"""python -m benchmarks.links: the round trips of commands on a distant cluster, and transfers over a narrow link.

The first table is that of docs/performance.md. A busy machine adds a few round trips to it.
"""

import argparse
import json
import shlex
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path
from time import monotonic

from benchmarks.parts import say
from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.client.model import NewTopic, TopicPartition
from kcli.client.model.groups import CommittedOffset
from kcli.client.model.results import require, require_all
from tests.campaigns.bad_links.site import COMMAND_S, NARROW_BYTES_PER_S, ROUND_TRIP_S, Site, linked_site
from tests.support.apache_kafka import kafka
from tests.support.servers.link import Link
from tests.support.servers.nodes import HOST
from tests.support.waiting import until

TOPICS = 2000
PARTITIONS = 5  # of each topic
GROUPS = 500
MOVED_TOPICS = 100
TOPICS_PER_REQUEST = 200
TRANSFER_BYTES = 50_000_000
KAFKA_LIMIT_S = 60
# Each row's name is the start of its line. SIDE keeps the two sides from repeating each other's changes.
ROWS = {
    "topics --list": "",
    "topics --describe": "",
    "topics --create": "--topic SIDE --partitions 6",
    "log-dirs --describe": "",
    "get-offsets --time": "1000000000000",
    "reassign-partitions --generate": "--topics-to-move-json-file topics.json --broker-list 0,1,2",
    "reassign-partitions --execute": "--reassignment-json-file SIDE.json --throttle 50000000",
    "consumer-groups --describe --all-groups": "",
    "consumer-groups --reset-offsets --all-groups": "--all-topics --to-earliest --execute",
}


def fill(site: Site, scale: float) -> None:
    """Create topics with one replica, groups with offsets in two topics each, and a plan for each side."""
    names = [f"topic-{number}" for number in range(max(round(TOPICS * scale), 2))]
    with connect(Connection(((HOST, site.brokers[0].port),), {})) as admin:
        for first in range(0, len(names), TOPICS_PER_REQUEST):
            assignment = tuple((partition % len(site.brokers),) for partition in range(PARTITIONS))
            topics = [NewTopic(name, assignment=assignment) for name in names[first : first + TOPICS_PER_REQUEST]]
            for result in admin.create_topics(topics):
                require(result)
        site.wait_for_metadata()
        offsets = {
            f"group-{group}": {
                TopicPartition(name, partition): CommittedOffset(0)
                for name in names[2 * group : 2 * group + 2]
                for partition in range(PARTITIONS)
            }
            for group in range(max(round(GROUPS * scale), 1))
        }
        require_all(admin.alter_group_offsets(offsets))
    moved = names[: max(round(MOVED_TOPICS * scale), 1)]
    (site.directory / "topics.json").write_text(json.dumps({"version": 1, "topics": [{"topic": n} for n in moved]}))
    for shift, side in enumerate(("kcli", "kafka"), 1):
        moves = [
            {"topic": name, "partition": partition, "replicas": [(partition + shift) % len(site.brokers)]}
            for name in moved
            for partition in range(PARTITIONS)
        ]
        (site.directory / f"{side}.json").write_text(json.dumps({"version": 1, "partitions": moves}))


def kafka_round_trips(site: Site, line: str) -> str:
    traffic = site.link.watch()
    command = kafka.tool_command(*shlex.split(line), "--bootstrap-server", site.far)
    with suppress(subprocess.TimeoutExpired):
        subprocess.run(command, cwd=site.directory, capture_output=True, timeout=KAFKA_LIMIT_S, check=True)
        return str(traffic.round_trips)
    return f"over {traffic.round_trips}"


def count_round_trips(directory: Path, scale: float, *, has_kafka: bool) -> None:
    with linked_site(directory, Link(ROUND_TRIP_S)) as site:

        def wait_for_moves() -> None:
            until(lambda: "No partition" in site.output("reassign-partitions --list"), COMMAND_S, "the moves")

        fill(site, scale)
        say("| command | kcli | Kafka's tool |\n|---|---|---|")
        for name, rest in ROWS.items():
            traffic = site.link.watch()
            site.output(f"{name} {rest}".replace("SIDE", "kcli"), site.far)
            wait_for_moves()
            theirs = kafka_round_trips(site, f"{name} {rest}".replace("SIDE", "kafka")) if has_kafka else "not run"
            wait_for_moves()
            say(f"| `{name}` | {traffic.round_trips} | {theirs} |")


def time_transfers(directory: Path, scale: float) -> None:
    size_bytes = round(TRANSFER_BYTES * scale)
    with linked_site(directory, Link(ROUND_TRIP_S, NARROW_BYTES_PER_S)) as site:
        site.write_lines("lines", size_bytes)
        site.output("topics create wide --partitions 60")
        say(f"\n| {size_bytes / 1e6:g} MB at 500 kB/s | seconds | MB carried | share of the link |\n|---|---|---|---|")
        for line, is_whole in {
            "produce wide --reader-property parse.key=true < lines": True,
            "consume wide --from-beginning --until latest": True,
            "consume wide --from-beginning --max-messages 2": False,
        }.items():
            traffic = site.link.watch()
            start_s = monotonic()
            site.output(line, site.far)
            seconds = monotonic() - start_s
            share = f"{size_bytes / seconds / NARROW_BYTES_PER_S:.0%}" if is_whole else ""
            say(f"| `{line}` | {seconds:.1f} | {max(traffic.sent_bytes, traffic.received_bytes) / 1e6:.1f} | {share} |")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.links", description=__doc__)
    parser.add_argument("--only", choices=["round-trips", "narrow"])
    parser.add_argument("--scale", type=float, default=1.0, help="Below 1: fewer topics, groups and records.")
    parser.add_argument("--no-kafka", action="store_true", help="Do not run Kafka's tools.")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="kcli-links-") as directory:
        if options.only != "narrow":
            count_round_trips(Path(directory, "distant"), options.scale, has_kafka=not options.no_kafka)
        if options.only != "round-trips":
            time_transfers(Path(directory, "narrow"), options.scale)
    return 0


if __name__ == "__main__":
    sys.exit(main())
