"""A member of a group while the schema registry is down for much longer than its session."""

import asyncio
from random import Random

import pytest

from kcli.client.connection import Connection
from kcli.client.consumer.group.group_configs import GroupConfig
from kcli.commands.console_consumer.group_reader import MemberReader
from kcli.records.consoles.decoding_formatter import DecodingFormatter
from kcli.records.plan.record_filter import record_filter
from kcli.records.registry import RegistryError, RegistryUnreachable
from kcli.records.render.console import Text
from kcli.records.search import Search
from kcli.records.serialization.decoder import RecordDecoder
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages import produce
from kcli_protocol.records.batch import Record
from kcli_protocol.records.build import build
from tests.sim.doors import BIRTH_MS
from tests.sim.kcli_network import SimNetwork
from tests.sim.nodes import PORT, SimNodes
from tests.sim.reader_topics import Topics
from tests.sim.reader_world import CLASSIC, PROPERTIES, TOPIC, Pipe, read_task
from tests.sim.story import no_trace
from tests.sim.turns import Turns
from tests.support.sample_data.memory_schemas import MemorySchemas

OUTAGE_S = 20  # a session lasts 6 s
DOWN = RegistryUnreachable("It is down")
LINES = [b"first 42", b"42", b"last 42"]


class Shop:
    """A topic with three matches, of which the second needs the registry."""

    def __init__(self, protocol):
        self.rng = Random(1)
        self.nodes = SimNodes(self.rng, combined=1, properties=PROPERTIES)
        self.schemas = MemorySchemas()
        self.config = GroupConfig.of(protocol | {"auto.offset.reset": "earliest", "max.poll.interval.ms": "8000"}, "g")
        self.messages = []
        self.schemas.add("numbers", '"int"')

    async def open(self):
        await self.nodes.up()
        await Topics(self.nodes, no_trace).create(TOPIC, 1)
        data = build([Record(0, BIRTH_MS, None, value) for value in (LINES[0], b"\0\0\0\0\1\x54", LINES[2])])
        topic = produce.TopicProduceData(TOPIC, partition_data=[produce.PartitionProduceData(0, bytes(data))])
        await asyncio.sleep(1)  # for the partition's leader
        client = self.nodes.client(0)
        client.use(ApiKey.PRODUCE, 9)  # this version identifies topics by name
        await client.call(ApiKey.PRODUCE, produce.ProduceRequest(None, -1, 5000, [topic]))
        return self

    async def search(self, name="reader", **changes):
        """Return the exit code and the lines of `consume --group g --grep 42 -n 3`."""
        turns = Turns()
        decoder = RecordDecoder(lambda: self.schemas)
        search = Search(record_filter(texts=["42"]), decoder, is_strict=True)
        task = read_task(60_000, 3, self.config)._replace(
            formatter=DecodingFormatter(Text({}), decoder), filter=search.filter, search=search, **changes
        )
        pipe = Pipe(turns, self.rng, quick=True)
        connection = Connection((("node0", PORT),), {})
        network = SimNetwork(turns, self.nodes.network.host(name), connection, self.rng, notice=self.messages.append)

        def work():
            with network:
                network.start()
                return MemberReader(task, network, self.config, pipe, lambda: None).run()

        return await turns.run(work), bytes(pipe.taken).splitlines()


async def shop_with_outage(failure=DOWN, protocol=CLASSIC):
    shop = await Shop(protocol).open()
    shop.schemas.failure = failure
    asyncio.get_running_loop().call_later(OUTAGE_S, setattr, shop.schemas, "failure", None)
    return shop


@pytest.mark.parametrize("protocol", [CLASSIC, {"group.protocol": "consumer"}], ids=["classic", "consumer"])
async def test_a_member_without_an_end_waits_in_its_group(protocol):
    shop = await shop_with_outage(protocol=protocol)
    assert await shop.search() == (0, LINES)
    waiting, resumed, _, summary, census = shop.messages
    assert census.startswith("2 of 3 values have no schema")
    assert "Waiting for the schema registry." in waiting
    assert resumed == "The schema registry responds again."
    assert summary.startswith("Searched 3 records")
    assert await shop.search(until_end=True) == (0, [])


async def test_a_rebalance_during_the_wait_neither_loses_nor_repeats_a_match():
    shop = await shop_with_outage()
    first = asyncio.create_task(shop.search(timeout_ms=30_000))
    await asyncio.sleep(OUTAGE_S / 2)
    _, second_lines = await shop.search("second", timeout_ms=30_000)
    assert (await first)[1] + second_lines == LINES


@pytest.mark.parametrize(
    ("failure", "changes", "exit_code"),
    [
        (DOWN, {"until_end": True}, 1),
        (DOWN, {"timeout_ms": 3_000}, 1),
        (DOWN, {"max_records": 1}, 0),
        (RegistryError(403, 403, "Access denied"), {}, 1),
    ],
)
async def test_a_member_that_does_not_wait_commits_up_to_the_record(failure, changes, exit_code):
    shop = await shop_with_outage(failure)
    assert await shop.search(**changes) == (exit_code, LINES[:1])
    shop.schemas.failure = None
    assert await shop.search(until_end=True) == (0, LINES[1:])
