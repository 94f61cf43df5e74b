import json
import re
import shlex
from contextlib import ExitStack

import pytest
from playwright.sync_api import expect

from kcli.monitor.cluster_queries import MAX_SEARCHES
from kcli.records.registry import AVRO, Schema
from kcli.records.registry.client import RegistryClient
from kcli.records.serialization.framing import prefix
from tests.support.running.browser import open_tab
from tests.support.running.monitor_page import SHOWN, TRAP, MonitorPage, running_monitor
from tests.support.servers.broker import kcli
from tests.support.waiting import until
from tests.support.workloads.clients import create_topic, produce

NOON_UTC_MS = 1_769_860_800_000  # 2026-01-31T12:00Z
ORDER = {"type": "record", "name": "Order", "doc": TRAP, "fields": [{"name": "id", "type": "long"}]}


def values(editor):
    return editor.main.locator(".records .value")


def printed(cluster, topic: str) -> list[dict]:
    line = ("console-consumer", "--topic", topic, "--from-beginning", "--until", "latest", "--output", "json")
    return [json.loads(output_line) for output_line in kcli(*line, *cluster.options).stdout.splitlines()]


def test_record_search_shows_how_many_records_it_searched_and_can_be_continued(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"order %d%s" % (n, b" Lost" * (n % 100 == 0)) for n in range(7_000)])
    editor.search(topic, {"Text": "lost"})
    # The search has also looked ahead, beyond the 5,000 records that hold these matches.
    editor.shows(re.compile(r"Searched [56],\d{3} of 7,000 records, back to"), "50 matches so far")
    editor.press("Continue")
    editor.shows("Searched all 7,000 records: 70 matches.")
    expect(values(editor)).to_have_text([f"order {n} Lost" for n in range(6_900, -1, -100)])
    editor.change("Produce record", {"Value": "other"})
    editor.shows("Searched all 7,000 records: 70 matches.")
    editor.fill({"Match case": True})
    editor.press("Search")
    editor.shows("Searched all 7,001 records: no matches.")
    editor.page.go_back()
    editor.shows("50 matches so far")


def test_search_by_time_key_and_header_matches_the_displayed_command(editor, cluster, topic: str) -> None:
    for minute in range(6):
        fields = {"key": b"ann", "headers": {"source": "web" if minute != 3 else "app"}}
        produce(cluster.bootstrap, topic, [b"%d" % minute], timestamp=NOON_UTC_MS + 60_000 * minute, **fields)
    times = {"Since": "2026-01-31 14:01", "Until": "2026-01-31 14:05"}
    editor.search(topic, {"Show": "oldest first", **times, "Key": "ann", "Header": "source=web"})
    expect(values(editor)).to_have_text(["1", "2", "4"])
    line = editor.main.locator(".line code").text_content()
    assert kcli(*shlex.split(line)[1:]).stdout == b"1\n2\n4\n"


def test_live_records_arrive_until_they_are_stopped(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"old"])
    editor.search(topic, {"Show": "live"})
    editor.shows("0 new records")
    produce(cluster.bootstrap, topic, [b"new"], partition=1)
    expect(values(editor)).to_have_text(["new"])
    editor.press("Stop")
    editor.shows("Stopped. 1 new record.")
    produce(cluster.bootstrap, topic, [b"during the pause"])
    editor.press("Follow again")
    editor.shows("live 2 new records.", "during the pause")


def test_follow_again_shows_all_records_of_a_recreated_topic(editor, cluster, admin, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"old"] * 20)
    editor.search(topic, {"Show": "live"})
    editor.shows("0 new records")
    editor.press("Stop")
    admin.delete_topics([topic])
    until(lambda: not admin.describe_topics([topic]), 60, "the deletion")
    create_topic(cluster.bootstrap, topic, 2)
    produce(cluster.bootstrap, topic, [b"new"] * 30)
    editor.press("Follow again")
    expect(values(editor)).to_have_text(["new"] * 30)


def test_an_opened_record_stays_in_sight_while_live_records_arrive(editor, cluster, topic: str) -> None:
    editor.search(topic, {"Show": "live"})
    editor.shows("0 new records")
    produce(cluster.bootstrap, topic, [b"opened"])
    editor.main.locator(".records summary").click()
    produce(cluster.bootstrap, topic, [b"later"] * 60)
    expect(values(editor)).to_have_count(61)
    expect(editor.main.locator(".record")).to_be_in_viewport()


def test_a_double_click_opens_one_dialog(editor, topic: str) -> None:
    editor.go("records", name=topic)
    editor.main.get_by_role("button", name="Produce record").dblclick()
    expect(editor.dialog).to_be_visible()
    editor.fill({"Value": "once"})
    editor.change("Preview")


def test_live_mode_shows_a_burst_in_a_new_partition(editor, cluster, topic: str) -> None:
    editor.search(topic, {"Show": "live"})
    editor.shows("0 new records")
    assert kcli("topics", "--alter", "--topic", topic, "--partitions", "3", *cluster.options).returncode == 0
    produce(cluster.bootstrap, topic, [b"%d" % n for n in range(60)], partition=2)
    expect(values(editor)).to_have_count(60)


def test_the_oldest_of_many_live_tabs_pauses_and_catches_up(editor, cluster, topic: str) -> None:
    editor.search(topic, {"Show": "live"})
    editor.shows("live 0 new records")
    for _ in range(6):
        other = MonitorPage(editor.page.context.new_page())
        other.page.goto(editor.page.url)
        other.shows("live 0 new records")
    editor.shows("Paused while other tabs are live.")
    produce(cluster.bootstrap, topic, [b"new"])
    editor.press("Follow again")
    expect(values(editor)).to_have_text(["new"])


def test_live_record_view_can_be_restarted_more_often_than_the_limit_of_open_searches(editor, topic: str) -> None:
    editor.search(topic, {"Show": "live"})
    for _ in range(MAX_SEARCHES + 2):
        editor.shows("live 0 new records")
        editor.press("Stop")
        editor.press("Follow again")


def test_the_monitor_ends_quietly_while_a_page_follows_records(browser, cluster, topic: str, tmp_path) -> None:
    with ExitStack() as tabs:
        with running_monitor(tmp_path, *cluster.options) as url:
            reader = MonitorPage(tabs.enter_context(open_tab(browser, url)))
            reader.shows("Brokers up")
            reader.search(topic, {"Show": "live"})
            reader.shows("0 new records")
        reader.shows("Stopped.", "The monitor")


def test_produced_record_is_printed_by_its_copied_consume_command(editor, cluster, topic: str) -> None:
    editor.go("records", name=topic)
    record = {"Key": "it's", "Value": '{"id": 12345678901234567890}', "Headers": "a=1\na=2", "Partition": "1"}
    editor.change("Produce record", record, preview="| kcli console-producer")
    editor.main.locator(".records summary").click()
    editor.shows('"id": 12345678901234567890')
    editor.press("Copy as command")
    editor.shows("Copied")
    sent = json.loads(kcli(*shlex.split(editor.clipboard())[1:]).stdout)
    assert (sent["partition"], sent["key"], sent["value"]) == (1, "it's", record["Value"])
    assert sent["headers"] == [{"key": "a", "value": "1"}, {"key": "a", "value": "2"}]


@pytest.mark.parametrize("button", ["Produce again", "Edit and produce"])
@pytest.mark.parametrize("value", [b"\xff\x00", b"two\r\nlines", b"large" * 20_000], ids=["binary", "crlf", "large"])
def test_producing_a_record_again_from_the_page_keeps_its_bytes(
    editor, cluster, topic: str, button: str, value: bytes
) -> None:
    produce(cluster.bootstrap, topic, [value], key=b"k\n", headers=[("raw", b"\xfe"), ("none", None)])
    editor.go("records", name=topic)
    editor.main.locator(".records summary").click()
    editor.press(button)
    expect(editor.dialog).to_be_visible()
    editor.press("Preview")
    expect(editor.dialog).to_contain_text("This cannot be undone.")
    editor.confirm()
    first, second = ({**record, "offset": 0, "timestamp": 0} for record in printed(cluster, topic))
    assert first == second


def test_an_edited_key_gets_its_own_partition_and_the_rest_keeps_its_bytes(editor, cluster, topic: str) -> None:
    headers = [("a", b"\0\0\0\x1c"), ("b", b"\0\0\x0c\1")]
    produce(cluster.bootstrap, topic, [b"first"], key=b"", headers=headers, partition=1)
    editor.search(topic, {"Text": "first"})
    for edit in ({"Value": "second"}, {"Key": "a"}, {"Key": "b"}, {"Key": "b", "Partition": "1"}):
        editor.main.locator(".records li").last.locator("summary").click()
        editor.change("Edit and produce", edit)
    records = printed(cluster, topic)
    places = sorted((record["key"], record["partition"]) for record in records)
    assert places == [("", 1), ("", 1), ("a", 0), ("b", 0), ("b", 1)]
    assert all(record["headers"] == records[0]["headers"] for record in records)


def test_records_are_checked_encoded_and_decoded_with_the_topics_schema(editor, cluster, topic: str) -> None:
    if not cluster.has_registry:
        pytest.skip("Apache Kafka has no schema registry")
    RegistryClient(cluster.client_configs).register(f"{topic}-value", Schema(AVRO, json.dumps(ORDER)))
    editor.go("topic", name=topic)
    editor.shows(f"{topic}-value version 1, AVRO", "<img src=x")
    editor.press("Produce record")
    expect(editor.dialog.get_by_label("Value", exact=True)).to_have_value('{\n  "id": 0\n}')
    editor.fill({"Value": '{"id": "seven"}'})
    editor.press("Preview")
    expect(editor.dialog).to_contain_text("value.id")
    editor.fill({"Value": '{"id": 4711}'})
    editor.preview("Preview")
    editor.confirm(close=False)
    expect(editor.dialog).to_contain_text("offset 0.")
    editor.dialog.get_by_role("link", name="Show the record").click()
    expect(values(editor)).to_have_text(['{"id":4711}'])
    assert "value_schema" in printed(cluster, topic)[0]
    editor.change("Produce record", {"Value as": "text", "Partition": "1"}, preview="is sent without a schema")
    editor.go("records", name=topic)
    editor.shows("1 of 2 values has no schema: partition 1, offset ")
    expect(editor.main.locator(".no-schema")).to_be_visible()


def test_search_matches_are_highlighted_in_values_and_headers(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b"x" * 500 + b"<b>(4711"])
    produce(cluster.bootstrap, topic, [b"other"], headers={"trace": "a<B>(4711z"})
    editor.search(topic, {"Text": "<b>(4711", "Show": "oldest first"})
    expect(editor.main.locator("mark")).to_have_text(["<b>(4711", "<B>(4711"])
    editor.shows("header trace: a<B>(4711z")


def test_json_values_are_colored_and_a_search_match_may_span_tokens(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [b'{"id": 7, "city": "Oslo: 1", "paid": true}'])
    editor.search(topic, {"Text": '7, "ci'})
    expect(editor.main.locator("mark")).to_have_text(['7, "ci'])
    expect(editor.main.locator(".json-name")).to_have_text(['"id"', 'ty"', '"paid"'])
    expect(editor.main.locator(".json-string")).to_have_text(['"Oslo: 1"'])
    expect(values(editor)).to_have_text(['{"id": 7, "city": "Oslo: 1", "paid": true}'])


def test_dead_letter_records_are_listed_replayed_and_repaired(editor, cluster, topic: str) -> None:
    if not cluster.has_registry:
        pytest.skip("Apache Kafka has no schema registry")
    schema_id = RegistryClient(cluster.client_configs).register(f"{topic}-value", Schema(AVRO, json.dumps(ORDER)))
    dead_letter_topic = create_topic(cluster.bootstrap, f"{topic}.DLT")
    headers = {"source": "web", "__connect.errors.topic": topic, "__connect.errors.exception.class.name": "Timeout"}
    produce(
        cluster.bootstrap, dead_letter_topic, [prefix(schema_id) + bytes([2 * n]) for n in (1, 2, 3)], headers=headers
    )
    editor.search(dead_letter_topic, {"Partition": "0", "From offset": "1"})
    editor.shows("2 records; there are no more")
    editor.main.locator(".records summary").first.click()
    editor.change(f"Replay to {topic}", {"Even if already replayed": True}, preview="--letter 0/1")
    editor.main.locator(".records summary").first.click()
    editor.change(f"Repair and produce to {topic}", {"Value": '{"id": 20}'}, preview=f"--schema {schema_id}")
    editor.go("dead-letters", name=dead_letter_topic)
    expect(editor.row("Dead letters", "Timeout").get_by_role("cell")).to_contain_text([topic, "3", "1"])
    editor.change(f"Replay Timeout from {topic}", {"At most": "1"})
    sent = {
        record["value_decoded"]["id"]: [header["key"] for header in record["headers"]]
        for record in printed(cluster, topic)
    }
    replayed = ["source", "kcli.replay.attempts"]
    assert sent == {1: replayed, 2: replayed, 20: ["source"]}


def test_the_buttons_of_a_dead_letter_row_select_exactly_its_records(editor, cluster, topic: str) -> None:
    queue = create_topic(cluster.bootstrap, f"{topic}.DLT")
    for value, exception, stage in (
        ("a", "Timeout", "PUT"),
        ("b", "Timeout", ""),
        ("c", "SocketTimeout", ""),
        ("d", "", ""),
    ):
        errors = {"topic": topic, "exception.class.name": exception, "stage": stage}
        headers = {f"__connect.errors.{name}": text for name, text in errors.items() if text}
        produce(cluster.bootstrap, queue, [value.encode()], headers=headers)
    editor.go("dead-letters", name=queue)
    editor.change(f"Replay Timeout from {topic}", {"At most": "all"})
    assert [record["value"] for record in printed(cluster, topic)] == ["b"]
    editor.row("Dead letters", "No reason header.").get_by_role("link", name="Records").click()
    editor.shows("Searched all 4 records: 1 match.")
    expect(values(editor)).to_have_text(["d"])


def test_sql_results_are_sortable_and_html_in_them_is_shown_as_text(editor, cluster, topic: str) -> None:
    produce(cluster.bootstrap, topic, [json.dumps({"total": n, "note": TRAP}).encode() for n in (9, 10)])
    editor.go("sql")
    editor.fill({"Query": f'SELECT value.total, value.note FROM "{topic}"'})
    editor.press("Run")
    editor.shows("2 rows.", SHOWN)
    editor.press("total")
    expect(editor.main.get_by_role("rowheader")).to_have_text(["10", "9"])


def test_each_sql_statement_has_its_table(editor) -> None:
    editor.go("sql")
    editor.fill({"Query": "SELECT 1 AS a; SELECT 1 WHERE false; SELECT 2 AS b, 3 AS c"})
    editor.press("Run")
    expect(editor.section("Result 1").get_by_role("row")).to_have_text(["a", "1"])
    expect(editor.section("Result 2")).to_contain_text("No rows.")
    expect(editor.section("Result 3").get_by_role("row")).to_have_text(["bc", "23"])


def test_an_sql_error_that_ends_with_a_question_gets_no_period(editor, topic: str) -> None:
    editor.go("sql")
    editor.fill({"Query": "SELECT lenght('a')"})
    editor.press("Run")
    expect(editor.main.get_by_role("alert")).to_contain_text('Did you mean "length"?')
    expect(editor.main.get_by_role("alert")).not_to_contain_text("?.")


def test_sql_view_cannot_access_files_and_shows_at_most_1000_rows(editor, tmp_path) -> None:
    (tmp_path / "notes.txt").write_text("private")
    for query in (f"SELECT * FROM read_text('{tmp_path}/notes.txt')", f"COPY (SELECT 1) TO '{tmp_path}/new.csv'"):
        editor.go("sql")
        editor.fill({"Query": query})
        editor.press("Run")
        expect(editor.main.get_by_role("alert")).to_be_visible()
        expect(editor.main).not_to_contain_text("private")
    assert not (tmp_path / "new.csv").exists()
    editor.go("sql", query="SELECT * FROM range(100000000)")  # a link that somebody has sent
    editor.shows("Press Run to start this query.")
    editor.press("Run")
    editor.shows("1,000 rows.", "Only the first 1,000 rows are shown.")
