"""Simulated brokers that serve a schema registry, and an HTTP client for them."""

import asyncio
import json
from collections.abc import Mapping
from random import Random

from kcli_protocol.ids import NO_LEADER
from tests.sim.monitor import get
from tests.sim.nodes import SimNodes

PORT = 8081


class Registries:
    def __init__(self, seed: int = 0, count: int = 1, properties: Mapping[str, str] = {}) -> None:
        configs = {"schema.registry.listener": f"0.0.0.0:{PORT}", "offsets.topic.replication.factor": str(count)}
        self.nodes = SimNodes(Random(seed), combined=count, properties=configs | dict(properties))

    async def send(self, method: str, path: str, body: bytes = b"", node: int = 0, **headers: str) -> tuple[int, str]:
        headers = {"Content-Type": "application/json"} | {name.replace("_", "-"): v for name, v in headers.items()}
        page = await get(self.nodes.network.host("client"), f"node{node}", path, method, PORT, body, headers)
        return page.status, page.body

    async def call(self, method: str, path: str, body: object = None, node: int = 0):
        """Send a request and return the JSON response body, which may describe an error."""
        return json.loads((await self.send(method, path, b"" if body is None else json.dumps(body).encode(), node))[1])

    async def register(self, subject: str, schema: object, node: int = 0):
        return await self.call("POST", f"/subjects/{subject}/versions", {"schema": json.dumps(schema)}, node)

    async def leader(self) -> int:
        """Wait until the active controller knows a leader for `_schemas`, and return the leader's ID."""
        while True:
            if (controller := self.nodes.leader()) is not None:
                leader = self.nodes[controller].broker.image.topics["_schemas"].partitions[0].leader
                if leader != NO_LEADER:
                    return leader
            await asyncio.sleep(0.01)
