import pytest

from kcli.client.model import ConfigEntry
from kcli.reassignments.rules.fencing_time import FETCH_TIMEOUT, KRAFT_SESSION, ROLES, ZOOKEEPER_SESSION, longest_ms

COMBINED = {ROLES: "broker,controller"}
BROKER = {ROLES: "broker"}
CASES = {
    "unknown configs": ([], 25_250),
    "hidden values": ([{ROLES: None, KRAFT_SESSION: None}], 25_250),
    "KRaft lists the timeout of ZooKeeper too": ([COMBINED | {ZOOKEEPER_SESSION: "18000"}], 15_125),
    "ZooKeeper": ([{ROLES: "", ZOOKEEPER_SESSION: "40000"}], 50_000),
    "a short session": ([COMBINED | {KRAFT_SESSION: "800"}, BROKER], 5_900),
    "a dedicated controller may have the default": ([BROKER | {KRAFT_SESSION: "800"}], 15_125),
    "the longest session": ([BROKER, BROKER | {KRAFT_SESSION: "40000"}], 50_000),
    "a slow election": ([COMBINED | {FETCH_TIMEOUT: "12000"}], 25_125),
}


@pytest.mark.parametrize(("brokers", "expected_ms"), CASES.values(), ids=CASES)
def test_the_wait_covers_a_session_and_an_election(brokers, expected_ms):
    entries = [[ConfigEntry(*config, "STATIC_BROKER_CONFIG") for config in configs.items()] for configs in brokers]
    assert longest_ms(entries) == expected_ms
