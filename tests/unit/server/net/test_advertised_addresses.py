"""The addresses that a node advertises for its listeners."""

from random import Random

import pytest

from kcli_server import config
from kcli_server.net import advertised_addresses
from tests.sim.network import MemoryNetwork

NODE = """
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@a:9093
controller.listener.names=CONTROLLER
"""


@pytest.mark.parametrize(
    ("listeners", "advertised", "expected"),
    [
        ("PLAINTEXT://:9092,CONTROLLER://:9093", "", ["PLAINTEXT://box:9092", "CONTROLLER://box:9093"]),
        ("PLAINTEXT://a:9092,CONTROLLER://b:9093", "", ["PLAINTEXT://a:9092", "CONTROLLER://b:9093"]),
        (
            "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
            "PLAINTEXT://a:1",
            ["PLAINTEXT://a:1", "CONTROLLER://box:9093"],
        ),
        (
            "PLAINTEXT://0.0.0.0:9092,CONTROLLER://0.0.0.0:9093",
            "PLAINTEXT://a:1,CONTROLLER://c:2",
            ["PLAINTEXT://a:1", "CONTROLLER://c:2"],
        ),
    ],
)
def test_listeners_are_advertised_as_configured_or_with_the_machines_name(
    listeners: str, advertised: str, expected: list[str]
) -> None:
    text = f"{NODE}listeners={listeners}\n" + (f"advertised.listeners={advertised}\n" if advertised else "")
    result = advertised_addresses.advertised_listeners(
        config.load(text, "server.properties"), MemoryNetwork(Random(0)).host("box")
    )
    assert list(map(str, result.values())) == expected
