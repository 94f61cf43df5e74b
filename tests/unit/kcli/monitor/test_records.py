"""Record search in the monitor's web page: record order, pagination, and progress reports."""

import random
from collections.abc import Iterator
from contextlib import closing

import pytest

from kcli.client.admin import connect
from kcli.client.connection import Connection
from kcli.client.pipeline.encoding import OpenBatch
from kcli.errors import Failure
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.records.search import LIVE_RECORDS_PER_S, RecordSearch
from kcli.monitor.records.selection import PAGE_SIZE, Selection, selection_of
from tests.support.fake_brokers.log_broker import LogCluster
from tests.support.fake_brokers.readers import QUICK, batch
from tests.support.fake_brokers.segmented_log import LAST_MS, STEP_MS, random_log
from tests.support.thorough import seeds


@pytest.fixture
def cluster() -> Iterator[LogCluster]:
    with LogCluster({"t": 3}) as cluster:
        yield cluster


def search(cluster: LogCluster, selection: Selection, *leaderless: int, single: bool = False) -> RecordSearch:
    connection = Connection((cluster.nodes[0].address,), QUICK | {"schema.registry.url": ""})
    return RecordSearch(MonitoredCluster("x", connection, (), connect), selection, leaderless, single=single)


def page(record_search: RecordSearch, cursor: str = "") -> tuple[list[dict], dict]:
    """Run one page of a search, and return its records and its last progress event."""
    events = [event for event in record_search.events(cursor) if "records" in event]
    return [record for event in events for record in event["records"]], events[-1]


def fill(cluster: LogCluster, rng: random.Random, count: int) -> list[str]:
    """Append `count` records, spread unevenly over partitions and batches. Record N has the timestamp 1000 + N."""
    values = [f"{number}{' Rare' * (rng.random() < 0.1)}" for number in range(count)]
    weights, batches = [rng.random() ** 3 for _ in range(3)], {}
    for number, value in enumerate(values):
        (partition,) = rng.choices(range(3), weights)
        batches.setdefault(partition, OpenBatch(1000 + number)).add(None, value.encode(), (), 1000 + number)
        for full in list(batches) if number == count - 1 else [partition] * (rng.random() < 0.05):
            cluster.logs["t", full].append(b"".join(batches.pop(full).close(0).pieces()))
    return values


@pytest.mark.parametrize("seed", seeds(2, thorough=4))
@pytest.mark.parametrize("order", ["newest", "oldest"])
@pytest.mark.parametrize(("text", "count"), [("", 170), ("rare", 1500)])
def test_paginated_record_search_returns_every_match_once_in_timestamp_order(
    cluster, seed: int, order: str, text: str, count
) -> None:
    expected = [value for value in fill(cluster, random.Random(seed), count) if text in value.lower()]
    shown, progress = [], {"cursor": ""}
    while not shown or progress["cursor"]:
        records, progress = page(search(cluster, Selection("t", order, text=text)), progress["cursor"])
        shown += [record["value"]["text"] for record in records]
        assert len(records) == PAGE_SIZE or not progress["cursor"]
        if progress["reached"] is not None:  # no match before that time is missing
            reached = progress["reached"] - 1000
            covered = range(reached + 1, count) if order == "newest" else range(reached)
            assert {value for value in expected if int(value.split()[0]) in covered} <= {*shown}
    assert shown == (expected[::-1] if order == "newest" else expected)
    assert (progress["searched"], progress["total"]) == (count, count)


@pytest.mark.parametrize("seed", seeds(6, thorough=200))
@pytest.mark.parametrize("order", ["newest", "oldest"])
def test_the_pages_of_a_time_range_have_each_of_its_records_once(cluster, seed, order):
    rng = random.Random(seed)
    for partition in cluster.logs:
        log = random_log(rng)
        for _ in range(20):
            log.append([rng.randrange(LAST_MS) for _ in range(3)])
        cluster.set_log(partition, log)
    times = range(5 * STEP_MS, 55 * STEP_MS)
    selection = Selection("t", order, since="1970-01-01T00:05Z", until="1970-01-01T00:55Z")
    shown, progress = [], {"cursor": ""}
    while not shown or progress["cursor"]:
        records, progress = page(search(cluster, selection), progress["cursor"])
        shown += [(record["partition"], int(record["offset"])) for record in records]
    timestamps = {
        (partition, record.offset): record.timestamp
        for (_, partition), log in cluster.logs.items()
        for record in log.records()
    }
    assert sorted(shown) == [place for place, time_ms in timestamps.items() if time_ms in times]
    if order == "newest":
        assert [timestamps[place] for place in shown] == sorted(map(timestamps.get, shown), reverse=True)


def test_stopped_search_can_resume_from_the_cursor_of_any_event(cluster: LogCluster) -> None:
    expected = [value for value in fill(cluster, random.Random(1), 400) if "Rare" in value][::-1]
    selection, shown = Selection("t", text="Rare"), []
    for event in search(cluster, selection).events():
        shown += event.get("records", ())
        if event.get("cursor"):
            rest, _ = page(search(cluster, selection), event["cursor"])
            assert [record["value"]["text"] for record in (*shown, *rest)] == expected


def test_leaderless_partition_is_reported_and_the_others_are_searched(cluster: LogCluster) -> None:
    for log in cluster.logs.values():
        log.append(batch([b"a"]))
    events = list(search(cluster, Selection("t"), 1).events())
    assert [notice for event in events for notice in event.get("notices", ())] == [
        "Not searched, for lack of a leader: t-1."
    ]
    assert {record["partition"] for event in events for record in event.get("records", ())} == {0, 2}


def test_large_record_is_truncated_in_search_results_but_complete_when_fetched_singly(cluster: LogCluster) -> None:
    cluster.logs["t", 0].append(batch([b"\xff" * 50_000, b"next"]))
    selection = selection_of({"name": "t", "partition": "0", "offset": "0"})
    (cut, _), _ = page(search(cluster, selection))
    (whole,), _ = page(search(cluster, selection, single=True))
    assert (cut["json"], cut["bytes"], cut["value"]["readable"][:8]) == (None, 50_000, "\\xff\\xff")
    assert len(cut["value"]["text"]) < 3000 < 50_000 < len(whole["json"])
    assert whole["line"] == "kcli console-consumer --topic t --partition 0 --offset 0 --max-messages 1 --output json"


def test_live_search_shows_the_newest_matches_and_counts_the_skipped_ones(cluster: LogCluster) -> None:
    cluster.logs["t", 0].append(batch([b"old"]))
    with closing(search(cluster, Selection("t", "live")).events()) as events:
        next(event for event in events if "records" in event)
        cluster.logs["t", 0].append(batch([b"%d" % number for number in range(LIVE_RECORDS_PER_S + 5)]))
        event = next(event for event in events if event["records"])
    assert (event["records"][0]["value"]["text"], event["skipped"], event["searched"]) == (
        "5",
        5,
        LIVE_RECORDS_PER_S + 5,
    )


def test_live_search_names_the_partition_that_has_no_leader(cluster: LogCluster) -> None:
    cluster.leaders["t", 1] = -1
    with closing(search(cluster, Selection("t", "live"), 1).events()) as events:
        event = next(event for event in events if "records" in event)
    assert event["troubles"] == ["Not followed yet, for lack of a leader: t-1."]


@pytest.mark.parametrize(
    ("fields", "line"),
    [
        ({}, "--offset=-50 --until latest"),
        ({"since": "-1h"}, "--since=-1h --until latest --read-to-end"),
        ({"text": "-a", "since": "-1h"}, "--since=-1h --until latest --grep=-a --ignore-case"),
        ({"key": "k", "committed": "yes"}, "--from-beginning --until latest --key k --isolation-level read_committed"),
        ({"order": "live", "partition": "1", "header": "a=b"}, "--partition 1 --grep a --grep b --ignore-case"),
    ],
)
def test_record_selection_is_translated_to_a_console_consumer_command(fields: dict[str, str], line: str) -> None:
    assert " ".join(selection_of({"name": "t", **fields}).command()) == f"console-consumer --topic t {line}"


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"name": "u"}, "Topic u does not exist"),
        ({"partition": "3"}, "has no partition 3"),
        ({"partition": "9" * 5000}, "not a whole number"),
        ({"offset": "3"}, "An offset needs a partition"),
        ({"order": "live", "until": "-5m"}, "Live shows the records that arrive from now on"),
        ({"since": "tuesday"}, "tuesday is not a time"),
        ({"header": "a"}, "Enter the header as NAME=VALUE"),
        ({"cursor": "1,2"}, "its cursor is invalid"),
    ],
)
def test_invalid_record_selection_is_rejected(cluster: LogCluster, fields: dict[str, str], message: str) -> None:
    with pytest.raises(Failure, match=message):
        page(search(cluster, selection_of({"name": "t", **fields})), fields.get("cursor", ""))


@pytest.mark.parametrize(("match_case", "offsets"), [(False, ["0", "1"]), (True, ["1"])])
def test_a_header_matches_in_any_case_unless_the_case_must_match(cluster, match_case, offsets):
    batch = OpenBatch(1000)
    for header in (("source", b"web"), ("Source", b"WEB"), ("source", b"webshop"), ("web", b"source")):
        batch.add(None, b"", (header,), 1000)
    cluster.logs["t", 0].append(b"".join(batch.close(0).pieces()))
    records, _ = page(search(cluster, Selection("t", "oldest", header="Source=WEB", match_case=match_case)))
    assert [record["offset"] for record in records] == offsets


def test_a_search_does_not_continue_in_a_recreated_topic(cluster):
    fill(cluster, random.Random(0), 170)
    _, progress = page(search(cluster, Selection("t")))
    of_another_topic = "1" * 32 + progress["cursor"][32:]
    with pytest.raises(Failure, match="Topic t has been recreated"):
        page(search(cluster, Selection("t")), of_another_topic)
