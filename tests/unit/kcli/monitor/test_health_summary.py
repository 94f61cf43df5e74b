import pytest

from kcli.doctor.model import CRITICAL, NOTE, Finding
from kcli.monitor.health_summary import summary
from tests.unit.kcli.monitor.polls import state_after

LOST = Finding("offline", CRITICAL, "No leader: {partitions}.", {"partitions": ["orders-0"]})
WRONG_LEADER = Finding("leaders", NOTE, "Led by another.")


@pytest.mark.parametrize(
    ("then", "findings", "text"),
    [
        ("", (), "2 brokers are up, all replicas are in sync, and all groups keep up."),
        ("", (WRONG_LEADER,), "2 brokers are up, all replicas are in sync, and all groups keep up."),
        ("", None, "2 brokers are up. The other checks are still running."),
        ("mute 2", (), "Brokers up 1 of 2: broker 2 does not answer."),
        ("", (LOST,), "No leader: orders-0."),
        ("", (LOST, LOST, WRONG_LEADER), "No leader: orders-0."),
        (
            "topic pays -:3:3 1:13:1",
            (LOST,),
            "Brokers up 2 of 3: broker 3 is down. 1 partition without a leader, 1 partition out of sync.",
        ),
    ],
)
def test_health_summary_lists_offline_brokers_or_else_the_worst_problem(
    tmp_path, then: str, findings: tuple[Finding, ...] | None, text: str
) -> None:
    cluster = f"broker 1 2\ntopic orders 1:12:12 2:21:21\n{then}"
    assert summary(state_after(tmp_path, cluster, cluster), findings) == text


def test_health_summary_reports_a_group_that_does_not_catch_up(tmp_path) -> None:
    cluster = "broker 1\ntopic orders 1:1:1\nlog orders 0 0 9\ngroup billing Classic - Empty\ncommit billing orders 0 2"
    assert summary(state_after(tmp_path, cluster, cluster), ()) == (
        "The broker is up, and all replicas are in sync. Group 'billing' does not catch up."
    )
