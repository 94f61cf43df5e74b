"""The views of kcli monitor --terminal at 80 columns and 24 lines."""

import pytest

from kcli.client.connection import Connection
from kcli.monitor.doctor_loop import DoctorLoop
from kcli.monitor.monitored_cluster import MonitoredCluster
from kcli.monitor.poll_loop import PollLoop
from kcli.monitor.records.rows import RecordRows
from kcli.monitor.terminal import details
from kcli.monitor.terminal.screen import VIEWS, Screen
from kcli.monitor.text import Window
from kcli.records.plan.dead_letter_headers import HeaderReader
from kcli.records.serialization.decoder import RecordDecoder
from kcli_protocol.records.batch import Record
from tests.support.fake_admin.world import Script

WINDOW = Window(80, 22)
MANY = range(10, 40)
CLUSTER = "\n".join(
    [
        "broker 1 2 3 4 5 6 7 8 9",
        "topic orders 1:12:12 -:0:0",
        "log orders 0 0 100 1700000000000 60000",
        *(f"topic {'long-' * 20}{number} 1:1:1" for number in MANY),
        *(f"group group-{number} Classic consumer Empty\ncommit group-{number} orders 0 {number}" for number in MANY),
    ]
)


@pytest.fixture
def screen(tmp_path) -> Screen:
    script = Script(tmp_path)
    script(CLUSTER)
    cluster = MonitoredCluster("x", Connection((("host1", 9092),), {}), ("--context", "x"), lambda _: script.world)
    poll_loop = PollLoop(script.world, str(tmp_path), 10, doctor_loop=DoctorLoop(cluster.take_snapshot))
    poll_loop.run_once()
    poll_loop.doctor_loop.run_once()
    return Screen(poll_loop, cluster, lambda: WINDOW)


def lines(screen: Screen) -> list[str]:
    return [line for _, line in screen.body()]


def test_the_overview_has_the_first_finding_rates_brokers_and_groups(screen: Screen) -> None:
    beginnings = [line.split()[0] for line in lines(screen) if line]
    assert lines(screen)[0] == "Brokers up 9 of 10: broker 0 is down. 1 partition without a leader."
    assert {"critical", "in", "out", "BROKER", "0", "GROUP", "group-10"} <= {*beginnings}
    assert lines(screen)[-1] == "… view 4 has all groups"


@pytest.mark.parametrize("view", VIEWS)
def test_every_terminal_view_fits_the_window(screen: Screen, view: str) -> None:
    screen.show_view(view)
    assert 0 < len(lines(screen)) <= WINDOW.lines
    assert max(map(len, [screen.header(), *lines(screen), screen.footer()])) <= WINDOW.columns


def test_topics_are_chosen_with_arrows_and_filtered(screen: Screen) -> None:
    screen.show_view("Topics")
    screen.move(pages=5)
    assert [line.split()[0] for style, line in screen.body() if style] == ["TOPIC", "orders"]
    screen.begin_typing()
    for key in ("2", "\x1b[A", "5"):
        screen.type(key)
    screen.end_typing()
    assert [line.split()[0][-7:] for line in lines(screen)[1:]] == ["long-25"]


def test_a_group_is_opened_and_closed(screen: Screen) -> None:
    screen.show_view("Groups")
    screen.move(lines=2)
    screen.open_row()
    assert [line.split()[:5] for line in lines(screen)[4:6]] == [
        ["orders", "1", "-", "?", "?"],
        ["orders", "0", "12", "100", "88"],
    ]
    assert lines(screen)[-1] == "It has no members."
    assert max(map(len, lines(screen))) <= WINDOW.columns
    screen.close_row()
    assert [line.split()[0] for style, line in screen.body() if style == "reverse"] == ["group-12"]


def row(key: bytes | None, value: bytes) -> dict:
    rows = RecordRows("orders", RecordDecoder(lambda: None), (), HeaderReader(), whole=False)
    return rows.row(0, False, Record(7, -1, key, value, [("source", b"\x1b")]))


def test_record_list_aligns_values_in_one_column() -> None:
    assert details.records([row(b"a", b"1"), row(b"longer", b"2")]) == [
        "TIME  PLACE  KEY     VALUE",
        "-     0:7    a       1",
        "-     0:7    longer  2",
    ]


def test_an_open_record_shows_all_of_its_value_and_its_headers() -> None:
    assert details.record(row(None, b"x" * 100), WINDOW) == [
        *("Partition 0, offset 7, -", "", "KEY", "null"),
        *("", "VALUE", "x" * 80, "x" * 20),
        *("", "HEADERS", "source: \\x1b"),
    ]
