"""Fixtures with the metrics pages that a node serves to monitoring tools."""

import asyncio
from random import Random
from typing import NamedTuple

import pytest

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.create_topics import CreatableTopic, CreateTopicsRequest
from tests.sim.client import Client
from tests.sim.loop import simulate
from tests.sim.monitor import LISTENER, Scrape, get
from tests.support.server_parts.one_node import OneNode

# Metrics that appear only with their first event; the simulated disk does no background sync before that.
LATER = {
    "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total",
    "kcli_sharegroups_deadletterslostbygroup_total",
    "kafka_log_logflushstats_logflushrateandtimems",
    "kafka_server_quota_throttle_time",
    "kafka_server_socket_server_metrics_connections",
}


class Pages(NamedTuple):
    metrics: str
    jmx: str


@pytest.fixture(scope="module")
def pages() -> Pages:
    """The /metrics and /jmx pages of a node that is both broker and controller."""

    async def main() -> Pages:
        world = OneNode(properties="".join(f"{name}={value}\n" for name, value in LISTENER.items()))
        await world.start()
        client = Client(world.network.host("client"), world.rng, "node", 9092)
        await client.call(ApiKey.CREATE_TOPICS, CreateTopicsRequest([CreatableTopic("t", 1, 1)], 5000))
        await asyncio.sleep(1)  # until the event loop's delay has been sampled
        monitor = world.network.host("monitor")
        return Pages(*[(await get(monitor, "node", path)).body for path in ("/metrics", "/jmx")])

    return simulate(main(), Random(0))


@pytest.fixture(scope="module")
def names(pages: Pages) -> set[str]:
    return Scrape(pages.metrics).names


@pytest.fixture(scope="module")
def beans(pages: Pages) -> str:
    return pages.jmx
