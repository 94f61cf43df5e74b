"""Planned sequences of faults for the simulated partition, which random faults would hardly ever produce.

Random faults find bugs that need two coincidences, but hardly ever bugs that need six. A plot arranges such a sequence:
it brings the replicas into sync, then delays one message, makes one replica lose data, and has that replica elected.
Every step is something that a network, a power cut or a controller may do, so a correct cluster survives every plot.
"""

from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, NamedTuple

from tests.sim.inodes import Temper
from tests.sim.replica_controller import MAX_LAG_MS, NODES

if TYPE_CHECKING:
    from tests.sim.replica_clients import Writer
    from tests.sim.replica_parts import Replica
    from tests.sim.replica_troubles import Message
    from tests.sim.replica_world import World

CALM_ROUNDS = 40
TRIES = 30  # attempts of a client, which decides at random whether to act
READS = 6
ONE_BATCH = 1  # max_bytes of a fetch
FIRST, SECOND, THIRD = NODES


class Cast(NamedTuple):
    """The leader and the two followers."""

    leader: Replica
    one: Replica
    other: Replica


class Plots:
    def __init__(self, world: World) -> None:
        self._world = world
        self._all = (
            self._tail_below_min_isr,
            self._early_joiner,
            self._isr_expansion_unconfirmed,
            self._isr_shrink_delayed,
            self._fetch_from_before_power_cut,
            self._proposal_from_before_power_cut,
            self._duplicate_proposal,
            self._duplicate_of_rejected_proposal,
            self._fetch_of_an_older_epoch,
            self._first_batch_truncated,
        )

    def play(self) -> None:
        """Run one of the sequences, if the replicas can be brought into sync first."""
        plot = self._world.rng.choice(self._all)
        self._world.tell(f"plot {plot.__name__.strip('_')}")
        cast = self._sync_replicas()
        if cast is not None:
            plot(cast)
        self._world.tell("the plot ends")
        self._world.tally.faults += cast is not None

    # -- the plots

    def _tail_below_min_isr(self, cast: Cast) -> None:
        """Check that records held only by the last ISR member stay unreadable, then elect a replica without them."""
        self._write(cast.leader)
        self._fence(cast.other, cast.one)
        self._deliver_metadata(cast.leader)
        self._read()
        self._unfence(cast.one)
        self._fence(cast.leader)
        self._deliver_metadata(cast.one)

    def _early_joiner(self, cast: Cast) -> None:
        """Let a follower rejoin the ISR at a new leader's stale high watermark, although it lacks committed records."""
        leader, heir, joiner = cast
        self._write(leader)
        self._fetch(heir)
        # The leader learns that the heir has the records; the high watermark that the heir gets is still old.
        self._fetch(heir)
        self._fence(joiner)
        self._deliver_metadata(leader)  # the leader now acknowledges the records
        self._unfence(joiner)
        self._fence(leader)
        self._deliver_metadata(heir, joiner)
        self._deliver(self._fetch(joiner, deliver_response=False))
        self._elect(joiner)

    def _isr_expansion_unconfirmed(self, cast: Cast) -> None:
        """Expand the ISR on the controller, and drop the response to the leader that proposed the expansion."""
        leader, joiner, other = cast
        for proposal in self._prepare_isr_expansion(joiner, leader, other):
            self._capture_messages(proposal[2])
        self._write(leader)
        self._fetch(other)
        self._fetch(other)
        self._elect(joiner)

    def _isr_shrink_delayed(self, cast: Cast) -> None:
        """Let a replica lag, and delay the leader's proposal to remove that replica from the ISR."""
        leader, laggard, other = cast
        self._world.clock.now += 2 * MAX_LAG_MS
        self._write(leader)
        self._fetch(other)
        self._fetch(other)
        assert leader.partition is not None
        late = self._capture_messages(partial(leader.partition.tick, self._world.clock.now))
        self._fetch(other)
        self._elect(laggard)
        self._deliver(late)

    def _fetch_from_before_power_cut(self, cast: Cast) -> None:
        """Deliver a fetch from before a follower's power cut, whose offset covers records that the follower lost."""
        leader, reborn, other = cast
        self._fence(other)
        self._deliver_metadata(leader)
        self._write(leader)
        self._fetch(reborn)
        late = self._capture_messages(lambda: self._world.fetch(reborn))
        self._lose_power(reborn)
        self._deliver_metadata(leader)
        self._restart(reborn)
        self._deliver_metadata(leader)
        for _ in range(CALM_ROUNDS):
            if leader.partition is None or reborn.partition is None or reborn.partition.leo >= leader.partition.hw:
                break
            self._deliver(self._fetch(reborn, max_bytes=ONE_BATCH))
        # The follower joins the ISR and gets no more records.
        self._deliver(self._fetch(reborn, deliver_response=False))
        self._deliver(late)
        self._elect(reborn)

    def _proposal_from_before_power_cut(self, cast: Cast) -> None:
        """Deliver a delayed proposal to add a replica to the ISR, after that replica has lost power."""
        leader, reborn, other = cast
        late = self._prepare_isr_expansion(reborn, leader, other)
        self._lose_power(reborn)
        self._restart(reborn)
        self._deliver(late)
        self._elect(reborn)

    def _duplicate_proposal(self, cast: Cast) -> None:
        """Deliver a duplicate of an ISR expansion proposal after the ISR has expanded and shrunk again."""
        leader, joiner, other = cast
        late = self._prepare_isr_expansion(joiner, leader, other)
        self._deliver(list(late))
        self._fence(joiner)
        self._deliver_metadata(leader)
        self._unfence(joiner)
        self._write(leader)
        self._fetch(other)
        self._fetch(other)
        self._deliver(late)
        self._elect(joiner)

    def _duplicate_of_rejected_proposal(self, cast: Cast) -> None:
        """Deliver a copy of a rejected ISR expansion proposal after the reason for the rejection has gone."""
        leader, joiner, other = cast
        late = self._prepare_isr_expansion(joiner, leader, other)
        self._fence(joiner)
        self._deliver(list(late))
        self._unfence(joiner)
        self._write(leader)
        self._fetch(other)
        self._fetch(other)
        self._deliver(late)
        self._elect(joiner)

    def _fetch_of_an_older_epoch(self, cast: Cast) -> None:
        """Deliver a delayed fetch after its sender truncated its log for a leader that the current leader never saw."""
        world = self._world
        leader, usurper, cutter = (world.replicas[node] for node in (SECOND, FIRST, THIRD))
        if cast.leader is usurper:
            self._fence(usurper)
            again = self._sync_replicas()
            if again is None or again.leader is not leader:
                return
        if world.controller.registration.leader != leader.node:
            return
        self._write(leader)
        self._fetch(cutter)
        late = self._capture_messages(lambda: world.fetch(cutter))
        world.controller.elect_preferred()
        self._deliver_metadata(usurper, cutter)
        self._fetch(cutter)
        self._fence(usurper)
        self._deliver_metadata(leader)
        self._deliver(late)
        self._read()
        self._elect(cutter)

    def _first_batch_truncated(self, cast: Cast) -> None:
        """Make a leader truncate a new producer's first batch, regain leadership and receive the batch again."""
        leader, writer = cast.leader, self._world.rng.choice(self._world.writers)
        if not writer.renew():
            return
        self._write(leader, writer)
        self._fence(leader)
        self._deliver_metadata(cast.one, cast.other)
        if self._sync_replicas(settle=False) is None:
            return
        self._elect(leader)
        if self._sync_replicas(settle=False) is None:
            return
        for producer in (writer, *self._world.writers):
            self._write(leader, producer)

    # -- building blocks of plots

    def _sync_replicas(self, *, settle: bool = True) -> Cast | None:
        """Run until all replicas are in sync and have current metadata; return their roles, or None on timeout.

        settle  also wait until all producers have their responses
        """
        world = self._world
        world.cut.clear()
        for replica in world.replicas.values():
            replica.fuse = None
            if replica.partition is None:
                world.rise(replica)
        for _ in range(CALM_ROUNDS):
            for replica in world.replicas.values():
                self._deliver_metadata(replica)
                world.controller.unfence(replica)
                self._deliver(self._fetch(replica))
            world.controller.recover()
            for writer in world.writers if settle else ():
                self._deliver(self._capture_messages(partial(writer.act, may_begin=False)))
            if self._all_in_sync() and (not settle or all(writer.idle for writer in world.writers)):
                leader = world.replicas[world.controller.registration.leader]
                replicas = [replica for replica in world.replicas.values() if replica is not leader]
                return Cast(leader, *world.rng.sample(replicas, 2))
        return None

    def _all_in_sync(self) -> bool:
        world = self._world
        registration = world.controller.registration
        known = {replica.seen for replica in world.replicas.values()} == {len(world.images) - 1}
        ends = {
            end
            for replica in world.replicas.values()
            if replica.partition
            for end in (replica.partition.leo, replica.hw_now)
        }
        return known and registration.leader >= 0 and len(registration.isr) == len(NODES) and len(ends) == 1

    def _prepare_isr_expansion(self, joiner: Replica, leader: Replica, other: Replica) -> list[Message]:
        """Commit records without `joiner`, let it catch up, and return the undelivered proposals to add it.

        The proposals add `joiner` to the ISR.
        """
        self._fence(joiner)
        self._deliver_metadata(leader)
        self._unfence(joiner)
        self._deliver_metadata(leader, joiner)
        self._write(leader)
        self._fetch(other)
        self._fetch(other)
        late = self._fetch(joiner)
        return late + self._fetch(joiner)

    def _deliver_metadata(self, *replicas: Replica) -> None:
        """Deliver the newest metadata to the brokers, and acknowledgements to the clients."""
        for replica in replicas:
            if replica.partition is not None:
                self._deliver(
                    self._capture_messages(partial(self._world.publish, replica, len(self._world.images) - 1))
                )

    def _fence(self, *replicas: Replica) -> None:
        for replica in replicas:
            self._world.tell(f"node {replica.node} is fenced")
            self._world.controller.fence(replica.node)

    def _unfence(self, replica: Replica) -> None:
        self._deliver_metadata(replica)
        self._world.controller.unfence(replica)

    def _elect(self, chosen: Replica) -> None:
        """Make this replica the only one that can be elected."""
        self._unfence(chosen)
        self._fence(*(self._world.replicas[node] for node in NODES if node != chosen.node))
        self._deliver_metadata(chosen)
        self._read()

    def _lose_power(self, replica: Replica) -> None:
        """Cut the power of a broker: it loses its unsynced data."""
        self._world.crash(replica, power=True, temper=Temper.LOSE)

    def _restart(self, replica: Replica) -> None:
        self._world.rise(replica)
        self._unfence(replica)
        self._deliver_metadata(replica)

    def _fetch(self, replica: Replica, *, deliver_response: bool = True, max_bytes: int = 1_000) -> list[Message]:
        """Deliver a fetch to the leader, and optionally its response; return the leader's undelivered ISR proposals."""
        proposals = []
        for request in self._capture_messages(lambda: self._world.fetch(replica, max_bytes)):
            for message in self._capture_messages(request[2]):
                if message[1] == "controller":
                    proposals.append(message)
                elif deliver_response or message[1] != replica.node:
                    self._deliver([message])
        return proposals

    def _write(self, leader: Replica, writer: Writer | None = None) -> None:
        """Let a producer append a batch to the leader's log."""
        assert leader.partition is not None
        before = leader.partition.leo
        for _ in range(TRIES):
            producer = writer or self._world.rng.choice(self._world.writers)
            self._deliver([message for message in self._capture_messages(producer.act) if message[1] == leader.node])
            if leader.partition.leo > before:
                return

    def _read(self) -> None:
        for reader in self._world.readers * READS:
            self._deliver(self._capture_messages(reader.act))

    def _capture_messages(self, act: Callable[[], object]) -> list[Message]:
        """Call `act`, and return the messages that it sends, removed from the network."""
        at = len(self._world.wire)
        act()
        messages = self._world.wire[at:]
        del self._world.wire[at:]
        return messages

    def _deliver(self, messages: list[Message]) -> None:
        """Deliver these messages, and all messages that are sent as a result."""
        while messages:
            message, *messages = messages
            messages += self._capture_messages(message[2])
