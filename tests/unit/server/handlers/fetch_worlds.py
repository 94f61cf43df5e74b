"""Helpers for Fetch tests: brokers in racks, as leader or follower, and ACLs."""

from uuid import UUID

from kcli_protocol.acls import Operation, Pattern, Permission, Resource
from kcli_protocol.ids import BrokerEpoch, NodeId
from kcli_protocol.messages.fetch import PartitionData
from kcli_server.log.partition_log import AppendOrigin
from kcli_server.metadata import metadata_records as r
from kcli_server.model.configs.broker_replication import RACK_AWARE_SELECTOR
from kcli_server.replication.partition_follower import Position
from tests.support.server_parts.data_plane import LISTENER, DataPlane
from tests.unit.server.handlers.worlds import plane

TWO = NodeId(2)


def rack_aware(selector: str | None = RACK_AWARE_SELECTOR) -> DataPlane:
    """Return a data plane for broker 1 in rack east, with a broker 2 in rack west that has no endpoint."""
    p = plane(properties={"replica.selector.class": selector} if selector else {}, a=1)
    for node, rack in ((1, "east"), (2, "west")):
        p.publish(
            r.RegisterBrokerRecord(
                NodeId(node),
                broker_epoch=BrokerEpoch(5),
                end_points=(r.EndPoint(LISTENER, "host1", 9092),) if node == 1 else (),
                rack=rack,
                fenced=False,
            )
        )
    return p


def leads(p: DataPlane) -> DataPlane:
    p.publish(p.registration("a", epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    p.partition("a").append(p.batch(b"x", b"y"), all_replicas=False, origin=AppendOrigin.COORDINATOR)
    p.partition("a").follower_fetched(TWO, 2, 0)
    return p


def follows(p: DataPlane, hw: int = 2) -> DataPlane:
    p.publish(p.registration("a", leader=2, epoch=1, replicas=(1, 2), isr=(1, 2), partition_epoch=1))
    feed(p, b"x", b"y", hw=hw)
    return p


def feed(p: DataPlane, *values: bytes, hw: int) -> None:
    """Give the follower a fetch response from the leader, with these values in a batch of epoch 1."""
    partition = p.partition("a")
    assert partition.follower is not None
    data = p.batch(*values)
    data[0:8], data[12:16] = partition.leo.to_bytes(8, "big"), (1).to_bytes(4, "big")
    position = partition.follower.position
    partition.handle_fetch_response(
        Position(*position), PartitionData(0, high_watermark=hw, log_start_offset=0, records=bytes(data))
    )


def allow(p: DataPlane, *topics: str) -> list[r.AccessControlEntryRecord]:
    """Let the client read these topics. Returns the ACLs."""
    acls = [
        r.AccessControlEntryRecord(
            UUID(int=number), Resource.TOPIC, name, Pattern.LITERAL, p.client.principal, "*", Operation.READ,
            Permission.ALLOW,
        )
        for number, name in enumerate(topics)
    ]  # fmt: skip
    p.publish(*acls)
    return acls
