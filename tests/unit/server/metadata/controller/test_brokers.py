from uuid import UUID

import pytest

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import NO_LEADER, BrokerEpoch, DirectoryId, LeaderEpoch, NodeId, TopicId
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, Feature, Listener
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest, UnregisterBrokerResponse
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import brokers
from kcli_server.metadata.image import RECOVERING, Image
from kcli_server.model.features import SUPPORTED
from tests.unit.server.metadata.random_controller import CLUSTER, RandomController

ZERO, ONE = NodeId(0), NodeId(1)
TOPIC = TopicId(UUID(int=501))
DIR = UUID(int=601)


def request(broker: int = 1, incarnation: int = 9, **changes: object) -> BrokerRegistrationRequest:
    fields: dict[str, object] = {
        "cluster_id": CLUSTER,
        "listeners": [Listener("PLAINTEXT", "localhost", 9092, 0)],
        "features": [Feature(name, *levels) for name, levels in SUPPORTED.items()],
        "rack": None,
        "log_dirs": [DIR],
        **changes,
    }
    return BrokerRegistrationRequest(broker, incarnation_id=UUID(int=incarnation), **fields)  # type: ignore[arg-type]


def register(controller: RandomController, registration: BrokerRegistrationRequest, *, alive: bool = False) -> int:
    epoch = BrokerEpoch(controller.image.offset + 1)
    decision = brokers.register_broker(
        controller.image,
        controller.static_configs,
        registration,
        cluster_id=CLUSTER,
        new_epoch=epoch,
        session_alive=alive,
    )
    controller.append(decision.records)
    return decision.response.broker_epoch


def single() -> RandomController:
    """Return a controller with one unfenced broker, which leads the only replica of partition 0."""
    controller = RandomController(0)
    register(controller, request(0))
    controller.append(brokers.unfence_broker(controller.image, {}, ZERO).records)
    directory = controller.image.brokers[ZERO].directories
    partition = r.PartitionRecord(
        0, TOPIC, (ZERO,), (ZERO,), leader=ZERO, leader_epoch=LeaderEpoch(0), partition_epoch=0, directories=directory
    )
    controller.append((r.TopicRecord("t", TOPIC), partition))
    return controller


def beat(controller: RandomController, broker: NodeId = ZERO, **wants: object) -> BrokerHeartbeatResponse:
    fields: dict[str, object] = {"current_metadata_offset": controller.image.offset, **wants}
    heartbeat_request = BrokerHeartbeatRequest(broker, controller.image.brokers[broker].epoch, **fields)  # type: ignore[arg-type]
    decision = brokers.broker_heartbeat(controller.image, controller.static_configs, heartbeat_request)
    controller.append(decision.records)
    return decision.response


def last(controller: RandomController) -> tuple[r.Record, ...]:
    """The records of the last batch."""
    return controller.batches[-1][1]


def test_a_broker_is_registered_fenced_with_a_new_epoch() -> None:
    controller = RandomController(0)
    assert register(controller, request(rack="r")) == 9
    assert last(controller) == (
        r.RegisterBrokerRecord(
            ONE,
            False,
            UUID(int=9),
            BrokerEpoch(9),
            (r.EndPoint("PLAINTEXT", "localhost", 9092, 0),),
            tuple(r.FeatureRange(name, *levels) for name, levels in SUPPORTED.items()),
            "r",
            True,
            False,
            (DirectoryId(DIR),),
        ),
    )


def test_reregistering_the_same_incarnation_keeps_the_broker_epoch() -> None:
    controller = RandomController(0)
    epoch = register(controller, request())
    controller.append(brokers.unfence_broker(controller.image, {}, ONE).records)
    assert register(controller, request(rack="new"), alive=True) == epoch
    registered = controller.image.brokers[ONE]
    assert (registered.rack, registered.fenced, registered.epoch) == ("new", False, epoch)


def test_new_broker_incarnation_is_rejected_until_old_session_expires() -> None:
    controller = RandomController(0)
    register(controller, request())
    with pytest.raises(Rejected) as rejected:
        register(controller, request(incarnation=10), alive=True)
    assert rejected.value.code is ErrorCode.DUPLICATE_BROKER_REGISTRATION
    assert register(controller, request(incarnation=10)) > 9


def test_new_broker_incarnation_registers_while_old_one_shuts_down() -> None:
    controller = single()
    beat(controller, want_shut_down=True)
    register(controller, request(0, incarnation=10), alive=True)
    assert controller.image.brokers[ZERO].incarnation_id == UUID(int=10)


@pytest.mark.parametrize(
    ("registration", "code", "message"),
    [
        (
            request(cluster_id="other"),
            ErrorCode.INCONSISTENT_CLUSTER_ID,
            f"Expected cluster ID {CLUSTER}, but got cluster ID other",
        ),
        (
            request(features=[Feature("metadata.version", 7, 29)]),
            ErrorCode.UNSUPPORTED_VERSION,
            "Unable to register because the broker does not support finalized version 33 of metadata.version. The "
            "broker wants a version between 7 and 29, inclusive.",
        ),
        (
            request(features=[Feature(name, *levels) for name, levels in SUPPORTED.items() if name != "group.version"]),
            ErrorCode.UNSUPPORTED_VERSION,
            "Unable to register because the broker does not support finalized version 1 of group.version. The broker "
            "wants a version between 0 and 0, inclusive.",
        ),
        (
            request(features=[]),
            ErrorCode.INVALID_REGISTRATION,
            "Request features do not contain 'metadata.version'",
        ),
        (request(log_dirs=[]), ErrorCode.INVALID_REQUEST, "No directories specified in request"),
        (request(log_dirs=[UUID(int=99)]), ErrorCode.INVALID_REQUEST, "Reserved directory ID in request"),
        (request(log_dirs=[DIR, DIR]), ErrorCode.INVALID_REQUEST, "Duplicate directory ID in request"),
        (
            request(broker=2),
            ErrorCode.INVALID_REQUEST,
            f"Broker 1 is already registered with directory {DIR}",
        ),
    ],
)
def test_invalid_broker_registrations_are_rejected(
    registration: BrokerRegistrationRequest, code: ErrorCode, message: str
) -> None:
    controller = RandomController(0)
    register(controller, request())
    with pytest.raises(Rejected) as rejected:
        register(controller, registration)
    assert (rejected.value.code, rejected.value.message) == (code, message)


def test_a_broker_that_has_caught_up_is_unfenced_by_its_heartbeat() -> None:
    controller = RandomController(0)
    epoch = register(controller, request(0))
    assert beat(controller, current_metadata_offset=epoch - 1) == BrokerHeartbeatResponse(
        is_caught_up=False, is_fenced=True
    )
    assert beat(controller, want_fence=True) == BrokerHeartbeatResponse(is_caught_up=True, is_fenced=True)
    assert beat(controller) == BrokerHeartbeatResponse(is_caught_up=True, is_fenced=False)
    assert last(controller) == (r.BrokerRegistrationChangeRecord(ZERO, BrokerEpoch(epoch), fenced=-1),)


def test_a_controlled_shutdown_writes_the_same_records_as_kafka() -> None:
    """Source: kafka/golden.log, offsets 173 to 182, and the snapshot after the broker has returned."""
    controller = single()
    epoch = controller.image.brokers[ZERO].epoch
    assert beat(controller, want_shut_down=True) == BrokerHeartbeatResponse(is_caught_up=True, is_fenced=False)
    assert last(controller) == (
        r.BrokerRegistrationChangeRecord(ZERO, epoch, in_controlled_shutdown=1),
        r.PartitionChangeRecord(0, TOPIC, (), NO_LEADER, eligible_leader_replicas=(ZERO,), last_known_elr=(ZERO,)),
    )
    assert beat(controller, want_shut_down=True) == BrokerHeartbeatResponse(
        is_caught_up=True, is_fenced=True, should_shut_down=True
    )
    assert last(controller) == (r.BrokerRegistrationChangeRecord(ZERO, epoch, fenced=1),)
    register(controller, request(0, incarnation=10, previous_broker_epoch=epoch))
    assert beat(controller).is_fenced is False
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert (partition.isr, partition.leader, partition.leader_epoch, partition.partition_epoch) == (
        (ZERO,),
        ZERO,
        2,
        2,
    )
    assert (partition.elr, partition.last_known_elr, partition.leader_recovery_state) == ((), (), 0)


def test_a_broker_that_shut_down_stays_fenced_until_it_registers_again() -> None:
    controller = single()
    beat(controller, want_shut_down=True)
    beat(controller, want_shut_down=True)
    assert beat(controller).is_fenced is True
    assert brokers.unfence_broker(controller.image, {}, ZERO).records == ()


def test_a_killed_broker_leads_again_after_an_unclean_election() -> None:
    """Without a clean shutdown and a previous epoch, no replica is in the ELR; only the last known leader is left."""
    controller = single()
    register(controller, request(0, incarnation=10))
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert (partition.isr, partition.leader, partition.elr, partition.last_known_elr) == (
        (),
        NO_LEADER,
        (),
        (ZERO,),
    )
    beat(controller)
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert (partition.isr, partition.leader, partition.leader_recovery_state) == ((ZERO,), ZERO, RECOVERING)


def test_a_fenced_broker_is_removed_from_every_isr() -> None:
    controller = single()
    records = brokers.fence_broker(controller.image, {}, ZERO).records
    assert [type(record) for record in records] == [r.PartitionChangeRecord, r.BrokerRegistrationChangeRecord]
    controller.append(records)
    assert brokers.fence_broker(controller.image, {}, ZERO).records == ()
    assert brokers.fence_broker(controller.image, {}, NodeId(7)).records == ()
    assert brokers.unfence_broker(controller.image, {}, NodeId(7)).records == ()


def test_controlled_shutdown_moves_a_limited_number_of_leaderships_per_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(brokers, "PIECE", 2)
    controller = single()
    for index in range(1, 6):
        controller.append(
            (r.PartitionRecord(index, TOPIC, (ZERO,), (ZERO,), leader=ZERO, leader_epoch=LeaderEpoch(0)),)
        )
    beat(controller, want_shut_down=True)
    led = [[partition.leader == ZERO for _, _, partition in controller.image.all_partitions()].count(True)]
    for piece in brokers.prepare_fencing(controller.image, {}, ZERO):
        controller.append(piece(controller.image).records)
        led.append([partition.leader == ZERO for _, _, partition in controller.image.all_partitions()].count(True))
    assert led == [4, 2, 0]
    assert beat(controller, want_shut_down=True).should_shut_down


def test_a_failed_directory_takes_its_replicas_offline() -> None:
    controller = RandomController(0)
    register(controller, request(0, log_dirs=[DIR, UUID(int=602)]))
    beat(controller)
    good, bad = controller.image.brokers[ZERO].directories
    for index, directory in enumerate((good, bad)):
        record = r.PartitionRecord(
            index, TOPIC, (ZERO,), (ZERO,), leader=ZERO, leader_epoch=LeaderEpoch(0), directories=(directory,)
        )
        controller.append((*([r.TopicRecord("t", TOPIC)] if not index else []), record))
    beat(controller, offline_log_dirs=[bad])
    assert controller.image.brokers[ZERO].directories == (good,)
    assert [partition.leader for _, _, partition in controller.image.all_partitions()] == [ZERO, NO_LEADER]
    count = len(controller.batches)
    beat(controller, offline_log_dirs=[bad])
    assert len(controller.batches) == count


def test_a_broker_does_not_lead_replicas_of_a_lost_directory() -> None:
    controller = single()
    epoch = controller.image.brokers[ZERO].epoch
    register(controller, request(0, incarnation=10, log_dirs=[UUID(int=602)], previous_broker_epoch=epoch))
    beat(controller)
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert (partition.leader, partition.elr, partition.last_known_elr) == (NO_LEADER, (), (ZERO,))


def test_broker_stays_in_the_elr_after_restarting_with_an_unused_log_dir_removed() -> None:
    controller = single()
    epoch = controller.image.brokers[ZERO].epoch
    register(controller, request(0, incarnation=10, log_dirs=[DIR, UUID(int=602)], previous_broker_epoch=epoch))
    epoch = controller.image.brokers[ZERO].epoch
    register(controller, request(0, incarnation=11, log_dirs=[DIR], previous_broker_epoch=epoch))
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert partition.elr == (ZERO,)


def test_broker_heartbeat_cordons_and_uncordons_log_dirs() -> None:
    controller = single()
    beat(controller, cordoned_log_dirs=[DIR])
    assert controller.image.brokers[ZERO].cordoned_directories == (DIR,)
    count = len(controller.batches)
    beat(controller, cordoned_log_dirs=[DIR])
    beat(controller, cordoned_log_dirs=None)
    assert len(controller.batches) == count
    beat(controller, cordoned_log_dirs=[])
    assert controller.image.brokers[ZERO].cordoned_directories == ()


@pytest.mark.parametrize(
    ("broker", "epoch", "code"),
    [(0, 1, ErrorCode.STALE_BROKER_EPOCH), (7, 1, ErrorCode.BROKER_ID_NOT_REGISTERED)],
)
def test_heartbeats_of_unknown_brokers_or_epochs_are_rejected(broker: int, epoch: int, code: ErrorCode) -> None:
    with pytest.raises(Rejected) as rejected:
        brokers.broker_heartbeat(single().image, {}, BrokerHeartbeatRequest(broker, epoch))
    assert rejected.value.code is code


def test_a_running_broker_can_be_unregistered() -> None:
    controller = single()
    decision = brokers.unregister_broker(controller.image, {}, UnregisterBrokerRequest(0))
    controller.append(decision.records)
    assert decision.response == UnregisterBrokerResponse()
    assert controller.image.brokers == {}
    partition = controller.image.partition(TOPIC, 0)
    assert partition is not None
    assert partition.leader == NO_LEADER
    with pytest.raises(Rejected) as rejected:
        brokers.unregister_broker(controller.image, {}, UnregisterBrokerRequest(0))
    assert rejected.value.message == "Broker ID 0 is not currently registered"


def many() -> RandomController:
    """Return a controller with two brokers, and five partitions on both that broker 0 leads."""
    controller = single()
    register(controller, request(1, log_dirs=[UUID(int=602)]))
    controller.append(brokers.unfence_broker(controller.image, {}, ONE).records)
    dirs = (*controller.image.brokers[ZERO].directories, *controller.image.brokers[ONE].directories)
    records = [
        r.PartitionRecord(
            n, TOPIC, (ZERO, ONE), (ZERO, ONE), leader=ZERO, leader_epoch=LeaderEpoch(0), directories=dirs
        )
        for n in range(1, 6)
    ]
    controller.append(tuple(records))
    return controller


def without_epochs(image: Image) -> list[tuple[object, ...]]:
    return [
        (index, partition.leader, partition.isr, partition.elr, partition.last_known_elr)
        for _, index, partition in image.all_partitions()
    ]


@pytest.mark.parametrize("previous_epoch", [-1, None], ids=["unclean", "clean"])
def test_broker_restart_gives_the_same_metadata_in_several_batches_as_in_one(
    monkeypatch: pytest.MonkeyPatch, previous_epoch: int | None
) -> None:
    """Changing ten thousand partitions at once would block all other requests for a third of a second."""
    monkeypatch.setattr(brokers, "PIECE", 2)
    restarted_at_once, restarted_in_portions = many(), many()
    broker_epoch = restarted_at_once.image.brokers[ZERO].epoch if previous_epoch is None else previous_epoch
    registration = request(0, incarnation=10, previous_broker_epoch=broker_epoch)
    register(restarted_at_once, registration)
    for piece in brokers.prepare_restart(
        restarted_in_portions.image,
        restarted_in_portions.static_configs,
        registration,
        cluster_id=CLUSTER,
        session_alive=False,
    ):
        records = piece(restarted_in_portions.image).records
        assert 0 < len(records) <= 2
        restarted_in_portions.append(records)
    register(restarted_in_portions, registration)
    assert len(last(restarted_in_portions)) <= 2 + 1
    assert without_epochs(restarted_in_portions.image) == without_epochs(restarted_at_once.image)
    for controller in (restarted_at_once, restarted_in_portions):
        epoch = controller.image.brokers[ZERO].epoch
        heartbeat = BrokerHeartbeatRequest(ZERO, epoch, current_metadata_offset=controller.image.offset)
        for piece in (
            brokers.prepare_unfencing(controller.image, controller.static_configs, heartbeat)
            if controller is restarted_in_portions
            else ()
        ):
            controller.append(piece(controller.image).records)
        beat(controller)
    assert without_epochs(restarted_in_portions.image) == without_epochs(restarted_at_once.image)


def test_a_rejected_registration_changes_no_isr(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(brokers, "PIECE", 1)
    controller, registration = many(), request(0, incarnation=10)
    assert brokers.prepare_restart(controller.image, {}, registration, cluster_id="other", session_alive=False) == []
    assert brokers.prepare_restart(controller.image, {}, registration, cluster_id=CLUSTER, session_alive=True) == []
    assert brokers.prepare_restart(controller.image, {}, registration, cluster_id=CLUSTER, session_alive=False) != []
