"""The output of `kcli cluster status`, `up` and `list-endpoints`."""

import pytest

from kcli.client.model import Broker
from kcli.client.model.nodes import LocalNode
from kcli.cluster import status_text

NODE = LocalNode(0, ("broker", "controller"), 9092, 19092)
SECOND_NODE = LocalNode(1, ("broker",), 9093, None)
ROWS = [
    status_text.NodeRow(NODE, "running", "/c/node-0", 29486, 33 << 20, 343_000, 3, 1, active=True),
    status_text.NodeRow(SECOND_NODE, "stopped", "/c/node-1"),
]


def test_status_has_dashes_for_missing_values() -> None:
    text = status_text.status(ROWS, "/c", "localhost:9092", status_text.summary(0, 4, 1, 0, 1))
    assert text == (
        "NODE  STATE    PORT  CONTROLLER  LEADERS  UNDER-REPL  UPTIME  RSS      PID\n"
        "0*    running  9092  19092       3        1           5m      34.6 MB  29486\n"
        "1     stopped  9093  -           -        -           -       -        -\n"
        "\n"
        "* active controller: 0; partitions 4, under-replicated 1, without leader 0\n"
        "brokers  localhost:9092\n"
        "files    /c\n"
    )


def test_status_fits_80_columns() -> None:
    node = LocalNode(31, ("broker", "controller"), 59_092, 59_192)
    row = status_text.NodeRow(
        node, "starting", "/c", 4_194_304, 9999 << 20, 86_400_000 * 999, 20_000, 20_000, active=True
    )
    why = "The log directory of the metadata log failed: No space left on device, and so on, and so forth"
    bootstrap = ",".join(f"localhost:{59_092 + at}" for at in range(12))
    text = status_text.status(
        [row, row._replace(why=why)],
        f"/tmp/{'long/' * 40}c",
        bootstrap,
        status_text.summary(31, 200_000, 200_000, 20_000, 9),
    )
    assert max(map(len, text.splitlines())) <= 80
    assert f"node 31 crashed: {why}" in text.replace("\n  ", " ")
    assert "brokers  localhost:59092,localhost:59093,localhost:59094 and 9 more\n" in text
    assert text.endswith("long/c\n")


@pytest.mark.parametrize(
    ("active", "partitions", "running", "expected"),
    [
        (None, None, 0, "No node runs: kcli cluster up starts them.\n"),
        (None, None, 2, "no active controller is known; no broker reports the partitions\n"),
        (
            None,
            4,
            2,
            "no active controller is known; partitions 4, under-replicated 1, without leader 2\n",
        ),
    ],
)
def test_cluster_status_summary_reports_unknown_values(
    active: int | None, partitions: int | None, running: int, expected: str
) -> None:
    assert status_text.summary(active, partitions, 1, 2, running) == expected


def test_cluster_up_prints_an_export_command_only_for_a_non_default_cluster() -> None:
    text = status_text.up("/c", "localhost:9092", "The cluster is up: 1 node.", dir_option="", is_default=True)
    assert "export" not in text
    text = status_text.up("/c", "localhost:1", "The cluster is up: 1 node.", dir_option=" --dir /c", is_default=False)
    assert "  use it   export KCLI_BOOTSTRAP_SERVER=localhost:1\n" in text
    assert text.endswith("  stop     kcli cluster down --dir /c\n")


def test_list_endpoints_shows_the_fenced_state_for_brokers_but_not_controllers() -> None:
    nodes = [Broker(0, "localhost", 29092), Broker(2, "localhost", 29094, "r1", fenced=True)]
    assert status_text.endpoints(nodes, controllers=False) == (
        "ID         HOST      PORT       RACK       STATE      ENDPOINT_TYPE  \n"
        "0          localhost 29092      null       unfenced   broker         \n"
        "2          localhost 29094      r1         fenced     broker         \n"
    )
    assert status_text.endpoints(nodes[:1], controllers=True) == (
        "ID         HOST      PORT       RACK       ENDPOINT_TYPE  \n"
        "0          localhost 29092      null       controller     \n"
    )


def test_advice_with_a_long_directory_stays_on_one_line() -> None:
    advice = f"End the faults with: kcli cluster fault --clear --dir /tmp/{'long-name/' * 5}\n"
    assert advice in status_text.status(ROWS, "/c", "localhost:9092", advice)


def test_long_bootstrap_server_export_command_is_wrapped_between_addresses() -> None:
    bootstrap = ",".join(f"localhost:{port}" for port in range(21000, 21005))
    text = status_text.up("/c", bootstrap, "Up.", dir_option="", is_default=False, columns=80)
    assert text.splitlines()[2:5] == [
        "  use it",
        "  export KCLI_BOOTSTRAP_SERVER=localhost:21000,localhost:21001,localhost:21002,\\",
        "localhost:21003,localhost:21004",
    ]
