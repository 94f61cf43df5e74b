"""Faults of the simulated partition: crashes, cut links, fencing, often at the moments that are easy to get wrong."""

from collections.abc import Callable
from typing import TYPE_CHECKING

from kcli_protocol.ids import NodeId
from tests.sim.replica_controller import NODES

if TYPE_CHECKING:
    from tests.sim.replica_parts import Replica
    from tests.sim.replica_world import World

Host = str | NodeId
Message = tuple[Host, Host, Callable[[], None]]


class Troubles:
    def __init__(self, world: World) -> None:
        self._world = world

    def may_lose_power(self, replica: Replica) -> bool:
        """Return whether a host may lose its page cache: only while another replica in the ISR has all records."""
        return bool(set(self._world.controller.registration.isr) - {replica.node})

    def strike(self, replica: Replica) -> None:
        chance = self._world.rng.random()
        if chance < 0.3:
            self._world.tell(f"node {replica.node} is fenced")
            self._world.controller.fence(replica.node)
        elif chance < 0.55:
            if replica.partition is not None:
                self._world.crash(replica, power=self.may_lose_power(replica) and self._world.rng.random() < 0.6)
        elif chance < 0.65:
            replica.fuse = self._world.rng.choice([1, 2, 3, 5, 10])
        elif chance < 0.72:
            if replica.partition is not None:
                self._world.stop(replica)
        elif chance < 0.9:
            hosts: list[Host] = [*NODES, "controller"]
            pair = self._world.rng.sample(hosts, 2)
            self._world.tell(f"cut {pair[0]}->{pair[1]}")
            self._world.cut.add((pair[0], pair[1]))
        else:
            self._world.controller.elect_preferred()

    def ambush(self) -> None:
        """Cause a fault right after an event that is easy to get wrong."""
        rng, now = self._world.rng, self._world.clock.now
        assert self._world.hot is not None
        replica, self._world.hot = self._world.replicas[self._world.hot], None
        chance = rng.random()
        if chance < 0.35:
            self.usurp()
        elif chance < 0.5:
            self._world.deaf[replica.node] = now + rng.randint(10, 100)
        elif chance < 0.65:
            self._world.lame[rng.choice(NODES)] = now + rng.randint(10, 200)
        elif chance < 0.75:
            self._world.tell(f"node {replica.node} is fenced")
            self._world.controller.fence(replica.node)
        elif replica.partition is not None:
            self._world.crash(replica, power=self.may_lose_power(replica) and rng.random() < 0.6)

    def usurp(self) -> None:
        """Fence all brokers but the electable replica with the shortest log."""
        registration = self._world.controller.registration
        up = [self._world.replicas[node] for node in (*registration.isr, *registration.elr)]
        able = [replica for replica in up if replica.partition is not None and replica.seen >= replica.epoch]
        if able:
            least = min(able, key=lambda replica: replica.partition.log.leo if replica.partition else 0)
            self._world.tell(f"all but node {least.node} are fenced")
            for node in NODES:
                if node != least.node:
                    self._world.controller.fence(node)
            self._world.controller.unfence(least)
            self._world.tally.faults += 1

    def recover(self) -> None:
        """End one of the faults."""
        replica = self._world.replicas[self._world.rng.choice(NODES)]
        if self._world.cut and self._world.rng.random() < 0.5:
            self._world.cut.clear()
        elif replica.partition is None:
            self._world.rise(replica)
        elif self._world.controller.registration.leader < 0 and self._world.rng.random() < 0.3:
            self._world.controller.recover()
        elif replica.seen >= replica.epoch:
            self._world.controller.unfence(replica)
