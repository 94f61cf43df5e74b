from dataclasses import replace
from typing import Any, get_args
from uuid import UUID

import pytest

from kcli_protocol.ids import UNASSIGNED_DIR, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, ProducerId, TopicId
from kcli_server.metadata import delta as delta_module
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.delta import Delta, InconsistentRecord, apply_records
from kcli_server.metadata.image import Broker, Image, Partition, Resource, Topic

ONE, TWO, THREE = NodeId(1), NodeId(2), NodeId(3)
ORDERS, AUDIT = TopicId(UUID(int=501)), TopicId(UUID(int=502))
DIR, OTHER_DIR = DirectoryId(UUID(int=601)), DirectoryId(UUID(int=602))
EPOCH = BrokerEpoch(5)


def topic(name: str = "orders", topic_id: TopicId = ORDERS, count: int = 2) -> tuple[r.Record, ...]:
    return (r.TopicRecord(name, topic_id), *(partition(index, topic_id) for index in range(count)))


def partition(index: int, topic_id: TopicId = ORDERS) -> r.PartitionRecord:
    return r.PartitionRecord(
        index, topic_id, (ONE, TWO), (ONE, TWO), leader=ONE, leader_epoch=LeaderEpoch(0), partition_epoch=0,
        directories=(DIR, UNASSIGNED_DIR),
    )  # fmt: skip


def registered(**changes: Any) -> Broker:
    fresh = Broker(ONE, EPOCH, UUID(int=1), (), (), None, True, False, (DIR,))
    return replace(fresh, **changes)


def changed(**changes: Any) -> r.BrokerRegistrationChangeRecord:
    return r.BrokerRegistrationChangeRecord(ONE, EPOCH, **changes)


def register(broker: NodeId = ONE) -> r.RegisterBrokerRecord:
    return r.RegisterBrokerRecord(broker, False, UUID(int=1), EPOCH, rack=None, log_dirs=(DIR,))


def replayed(base: Image, *records: r.Record) -> Delta:
    delta = Delta(base)
    for record in records:
        delta.replay(record)
    return delta


def test_every_record_type_is_replayed() -> None:
    assert set(delta_module._REPLAY) == set(get_args(r.Record))


def test_a_topic_is_created_with_its_partitions() -> None:
    delta = replayed(Image(), *topic())
    image = delta.image(7, 2, 99)
    partition = Partition((ONE, TWO), (ONE, TWO), ONE, LeaderEpoch(0), 0, (DIR, UNASSIGNED_DIR))
    orders = Topic("orders", ORDERS, {0: partition, 1: partition})
    assert image == Image(7, 2, 99, topics={"orders": orders}, topic_names={ORDERS: "orders"})
    assert (delta.topics_created, delta.topics_deleted, delta.partitions_changed) == ({ORDERS}, {}, {ORDERS: {0, 1}})
    assert image.topic_of(ORDERS) == orders
    assert image.partition(ORDERS, 1) == partition
    assert image.partition(AUDIT, 0) is None


def test_old_partition_records_have_unassigned_directories() -> None:
    old = r.PartitionRecord(0, ORDERS, (ONE, TWO), (ONE,), leader=ONE)
    image = apply_records(Image(), (r.TopicRecord("orders", ORDERS), old))
    partition = image.partition(ORDERS, 0)
    assert partition is not None
    assert partition.directories == (UNASSIGNED_DIR, UNASSIGNED_DIR)


def test_partition_change_bumps_partition_epoch_and_new_leader_bumps_leader_epoch() -> None:
    base = apply_records(Image(), topic())
    delta = replayed(
        base, r.PartitionChangeRecord(0, ORDERS, isr=(ONE,)), r.PartitionChangeRecord(0, ORDERS, leader=TWO)
    )
    assert delta.image(1, 1, 1).partition(ORDERS, 0) == Partition(
        (ONE, TWO), (ONE,), TWO, LeaderEpoch(1), 2, (DIR, UNASSIGNED_DIR)
    )
    assert delta.partitions_changed == {ORDERS: {0}}
    assert delta.topics_created == set()


def test_partition_change_record_sets_only_its_non_null_fields() -> None:
    base = apply_records(Image(), topic())
    change = r.PartitionChangeRecord(0, ORDERS, (), NodeId(-1), (THREE,), (ONE,), (TWO,), 1, (DIR,), (ONE,), (TWO,))
    assert replayed(base, change).image(1, 1, 1).partition(ORDERS, 0) == Partition(
        (THREE,), (), NodeId(-1), LeaderEpoch(1), 1, (DIR,), (ONE,), (TWO,), 1, (ONE,), (TWO,)
    )


def test_unchanged_parts_are_shared_between_images() -> None:
    base = apply_records(Image(), (*topic(), *topic("audit", AUDIT), register()))
    image = replayed(base, r.PartitionChangeRecord(0, ORDERS, isr=(ONE,))).image(1, 1, 1)
    assert image.brokers is base.brokers
    assert image.topics["audit"] is base.topics["audit"]
    assert image.topics["orders"].partitions[1] is base.topics["orders"].partitions[1]
    assert image.topic_names is base.topic_names


def test_replaying_a_delta_does_not_modify_the_base_image() -> None:
    base = apply_records(Image(), (*topic(), register(), r.ConfigRecord(2, "orders", "a", "1")))
    before = repr(base)
    replayed(
        base,
        r.PartitionChangeRecord(0, ORDERS, isr=(ONE,)),
        r.UnfenceBrokerRecord(ONE, EPOCH),
        r.ConfigRecord(2, "orders", "a", "2"),
        r.RemoveTopicRecord(ORDERS),
    )
    assert repr(base) == before


def test_deleting_a_topic_deletes_its_configs() -> None:
    base = apply_records(Image(), (*topic(), r.ConfigRecord(2, "orders", "retention.ms", "1")))
    delta = replayed(base, r.PartitionChangeRecord(0, ORDERS, isr=(ONE,)), r.RemoveTopicRecord(ORDERS))
    assert delta.image(base.offset, base.epoch, base.timestamp_ms) == Image()
    assert delta.topics_deleted == {ORDERS: base.topics["orders"]}
    assert (delta.partitions_changed, delta.configs_changed) == ({}, {Resource(2, "orders")})


def test_a_topic_created_and_deleted_in_one_delta_is_not_in_the_image() -> None:
    delta = replayed(Image(), *topic(), r.RemoveTopicRecord(ORDERS))
    assert delta.image(-1, -1, -1) == Image()
    assert (delta.topics_created, delta.topics_deleted, delta.partitions_changed) == (set(), {}, {})


def test_a_topic_can_be_recreated_in_one_delta() -> None:
    base = apply_records(Image(), topic())
    delta = replayed(base, r.RemoveTopicRecord(ORDERS), *topic("orders", AUDIT, 1))
    image = delta.image(1, 1, 1)
    assert image.topic_names == {AUDIT: "orders"}
    assert (delta.topics_created, set(delta.topics_deleted)) == ({AUDIT}, {ORDERS})


@pytest.mark.parametrize(
    ("change", "broker"),
    [
        (r.UnfenceBrokerRecord(ONE, EPOCH), registered(fenced=False)),
        (r.FenceBrokerRecord(ONE, EPOCH), registered()),
        (changed(fenced=-1), registered(fenced=False)),
        (changed(fenced=1), registered()),
        (changed(in_controlled_shutdown=1), registered(in_controlled_shutdown=True)),
        (changed(log_dirs=(OTHER_DIR,)), registered(directories=(OTHER_DIR,))),
        (changed(cordoned_log_dirs=(DIR,)), registered(cordoned_directories=(DIR,))),
        (changed(), registered()),
    ],
)
def test_broker_records_change_the_registration(change: r.Record, broker: Broker) -> None:
    delta = replayed(apply_records(Image(), (register(),)), change)
    assert delta.image(1, 1, 1).brokers == {ONE: broker}
    assert delta.brokers_changed == {ONE}


def test_unfenced_brokers_that_are_not_stopping_are_active() -> None:
    image = apply_records(Image(), (register(ONE), register(TWO), register(THREE)))
    image = apply_records(image, (r.UnfenceBrokerRecord(THREE, EPOCH), r.UnfenceBrokerRecord(TWO, EPOCH)))
    image = apply_records(image, (r.BrokerRegistrationChangeRecord(TWO, EPOCH, in_controlled_shutdown=1),))
    assert image.unfenced() == (TWO, THREE)
    assert [image.is_active(node) for node in (ONE, TWO, THREE, NodeId(4))] == [False, False, True, False]


def test_an_unregistered_broker_is_removed() -> None:
    delta = replayed(apply_records(Image(), (register(),)), r.UnregisterBrokerRecord(ONE, EPOCH))
    assert (delta.image(1, 1, 1).brokers, delta.brokers_changed) == ({}, {ONE})


def test_an_unregistered_controller_is_removed() -> None:
    before = apply_records(Image(), (r.RegisterControllerRecord(ONE), r.RegisterControllerRecord(TWO)))
    delta = replayed(before, r.UnregisterControllerRecord(ONE))
    assert (list(delta.image(1, 1, 1).controllers), delta.controllers_changed) == ([TWO], {ONE})


def test_config_records_set_and_delete_configs() -> None:
    image = apply_records(Image(), (r.ConfigRecord(4, "", "a", "1"), r.ConfigRecord(4, "", "b", "2")))
    assert image.config(4, "") == {"a": "1", "b": "2"}
    image = apply_records(image, (r.ConfigRecord(4, "", "a", None),))
    assert image.config(4, "") == {"b": "2"}
    assert apply_records(image, (r.ConfigRecord(4, "", "b", None),)).configs == {}


def test_a_feature_at_level_0_is_off() -> None:
    image = apply_records(Image(), (r.FeatureLevelRecord("metadata.version", 30), r.FeatureLevelRecord("f", 2)))
    assert (image.metadata_version, image.feature("f"), image.feature("g")) == (30, 2, 0)
    assert apply_records(image, (r.FeatureLevelRecord("f", 0),)).features == {"metadata.version": 30}


def test_quota_acl_scram_token_and_producer_id_records_are_replayed() -> None:
    entity = (r.QuotaEntity("user", "ann"), r.QuotaEntity("client-id", None))
    acl = r.AccessControlEntryRecord(UUID(int=3), 2, "orders", 3, "User:ann", "*", 3, 3)
    scram = r.UserScramCredentialRecord("ann", 1, b"s", b"k", b"v", 4096)
    token = r.DelegationTokenRecord("User:ann", "User:ann", (), 1, 2, 3, "t")
    ids = r.ProducerIdsRecord(ONE, EPOCH, ProducerId(1000))
    quota = r.ClientQuotaRecord(entity, "producer_byte_rate", 5.0)
    image = apply_records(Image(), (quota, acl, scram, token, ids))
    assert image == Image(
        next_producer_id=ProducerId(1000),
        quotas={frozenset(entity): {"producer_byte_rate": 5.0}},
        acls={acl.id: acl},
        scram={(1, "ann"): scram},
        tokens={"t": token},
    )
    gone = (
        r.ClientQuotaRecord(tuple(reversed(entity)), "producer_byte_rate", remove=True),
        r.RemoveAccessControlEntryRecord(acl.id),
        r.RemoveUserScramCredentialRecord("ann", 1),
        r.RemoveDelegationTokenRecord("t"),
    )
    assert apply_records(image, gone) == Image(next_producer_id=ProducerId(1000))


def test_eligible_leader_replicas_are_cleared_for_one_or_all_topics() -> None:
    change = r.PartitionChangeRecord(0, ORDERS, eligible_leader_replicas=(TWO,), last_known_elr=(TWO,))
    image = apply_records(Image(), (*topic(), *topic("audit", AUDIT, 1), change))
    for record in (r.ClearElrRecord("orders"), r.ClearElrRecord("")):
        delta = replayed(image, record)
        partition = delta.image(1, 1, 1).partition(ORDERS, 0)
        assert partition is not None
        assert (partition.elr, partition.last_known_elr, partition.partition_epoch) == ((), (), 2)
        assert delta.partitions_changed == {ORDERS: {0}}
    assert replayed(image, r.ClearElrRecord("audit")).partitions_changed == {}


def test_clear_elr_record_also_clears_an_elr_set_earlier_in_the_same_metadata_delta() -> None:
    change = r.PartitionChangeRecord(0, ORDERS, eligible_leader_replicas=(TWO,))
    image = replayed(apply_records(Image(), topic()), change, r.ClearElrRecord("orders")).image(1, 1, 1)
    partition = image.partition(ORDERS, 0)
    assert partition is not None
    assert partition.elr == ()


@pytest.mark.parametrize(
    "record",
    [
        r.TopicRecord("orders", AUDIT),
        r.RemoveTopicRecord(AUDIT),
        r.PartitionRecord(0, AUDIT),
        r.PartitionChangeRecord(9, ORDERS, isr=(ONE,)),
        r.PartitionChangeRecord(0, AUDIT, isr=(ONE,)),
        r.ClearElrRecord("audit"),
        r.FenceBrokerRecord(TWO, EPOCH),
        r.UnfenceBrokerRecord(ONE, BrokerEpoch(4)),
        r.UnregisterBrokerRecord(ONE, BrokerEpoch(4)),
        r.RemoveAccessControlEntryRecord(UUID(int=3)),
        r.AbortTransactionRecord(),
    ],
    ids=lambda record: type(record).__name__,
)
def test_records_that_contradict_the_image_are_rejected(record: r.Record) -> None:
    with pytest.raises(InconsistentRecord):
        replayed(apply_records(Image(), (*topic(), register())), record)


def test_partitions_are_listed_with_their_topics() -> None:
    image = apply_records(Image(), topic())
    assert [(topic_image.name, index) for topic_image, index, _ in image.all_partitions()] == [
        ("orders", 0),
        ("orders", 1),
    ]


def test_partition_maps_each_replica_to_its_log_directory() -> None:
    partition = apply_records(Image(), topic()).partition(ORDERS, 0)
    assert partition is not None
    assert (partition.directory(ONE), partition.directory(TWO)) == (DIR, UNASSIGNED_DIR)
    with pytest.raises(ValueError, match="not in tuple"):
        partition.directory(THREE)
