"""The run time of the admin tools as new processes, against a kcli broker."""

import json
from collections.abc import Iterator
from functools import partial

from benchmarks.support import perf_tools
from benchmarks.support.measures import WAIT_S, run_time_s
from benchmarks.support.rounds import Bench, Row, Table, in_turn
from tests.support.workloads.clients import create_topic, librdkafka_admin, rdkafka

MANY_TOPICS = 1000
PARTITIONS = 3


def commands(bench: Bench) -> Iterator[Row]:
    bootstrap = bench.ours.bootstrap

    def compare(line: str, *further_args: str, topics: str = "1 topic") -> Row:
        args = (*line.split(), *further_args, "--bootstrap-server", bootstrap)
        figures = in_turn(
            bench.rounds, partial(run_time_s, perf_tools.ours(*args)), partial(run_time_s, perf_tools.theirs(*args))
        )
        return Row(f"Run time of `{line}`, {topics}", "s", figures, table=Table.TOOLS)

    topics_file = bench.directory / "topics.json"
    topics_file.write_text(
        json.dumps({"version": 1, "topics": [{"topic": create_topic(bootstrap, partitions=PARTITIONS)}]})
    )
    yield compare("topics --describe")
    yield compare("reassign-partitions --generate", f"--topics-to-move-json-file={topics_file}", "--broker-list=0")
    yield compare("leader-election", "--election-type=preferred", "--all-topic-partitions")

    count = max(2, round(MANY_TOPICS * bench.scale))
    admin = librdkafka_admin(bootstrap)
    new_topics = [rdkafka.NewTopic(f"many-{number}", PARTITIONS, 1) for number in range(1, count)]
    for future in admin.create_topics(new_topics).values():
        future.result(WAIT_S)
    yield compare("topics --describe", topics=f"{count:,} topics")
