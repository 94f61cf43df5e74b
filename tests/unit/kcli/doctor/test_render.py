"""The report of kcli doctor on a wide cluster."""

import pytest

from kcli.client.model import Broker, Cluster, Partition, Topic, TopicDescription
from kcli.doctor import plan, render
from kcli.doctor.model import NO_NAME, NO_RESPONSE, TOO_SLOW, ConnectionProblem, Snapshot

CHECKS = ["names", "listeners"]
CLUSTER = Cluster("c", 1, tuple(Broker(broker, f"kafka{broker}", 9092) for broker in range(300)))


def report(kinds: list[str], columns: int | None) -> str:
    """Return the report if the brokers from id 1 on have these kinds of connection problem."""
    problems = {broker: ConnectionProblem(kind, "failed") for broker, kind in enumerate(kinds, 1)}
    snapshot = Snapshot(0, cluster=CLUSTER, contact_problems=problems)
    return render.text(plan.run_checks(snapshot, CHECKS), snapshot, CHECKS, (), columns)


def test_terminal_summarizes_many_silent_brokers() -> None:
    assert report(238 * [TOO_SLOW], 120).splitlines() == [
        "warning   listeners: Broker 1 is alive, but the request to kafka1:9092 timed out.",
        "          It may be overloaded, or a firewall may be dropping packets.",
        "          The same applies to brokers 2, 3, 4, 5, 6 and 232 more. To list all, add '| cat'.",
        "238 warnings; 2 checks of 300 brokers.",
    ]


def test_terminal_summarizes_many_unreachable_leaders() -> None:
    topic = Topic("t", "id", tuple(Partition(broker, broker, (broker,), (broker,)) for broker in range(20)))
    problems = dict.fromkeys(range(1, 20), ConnectionProblem(NO_RESPONSE, "failed"))
    snapshot = Snapshot(0, cluster=CLUSTER, topics=(TopicDescription(topic, (), 1, {}),), contact_problems=problems)
    text = render.text(plan.run_checks(snapshot, ["offline"]), snapshot, ["offline"], (), 120)
    assert (text.count("is unreachable"), text.count("The same applies to brokers 2, 3,")) == (1, 1)


def test_summary_hides_no_broker_with_another_problem() -> None:
    text = report([*10 * [TOO_SLOW], NO_RESPONSE, *10 * [NO_NAME]], 120)
    assert [line.split()[3] for line in text.splitlines() if ": Broker" in line] == ["12", "11", "1"]


@pytest.mark.parametrize(("silent", "columns"), [(5, 120), (238, None)])
def test_few_brokers_and_pipes_get_an_entry_for_each_broker(silent: int, columns: int | None) -> None:
    assert report(silent * [TOO_SLOW], columns).count("timed out") == silent
