"""The registrations and heartbeats of brokers.

A broker registers as fenced, is unfenced when it has caught up with the metadata, and is fenced again when it stops, or
sends no heartbeats for too long. Each of these changes may elect new leaders for its partitions; if there are many, the
controller first handles them in several smaller decisions (`prepare_fencing`). The caller has the clock, and knows
which brokers have stopped sending heartbeats.

Source: KIP-631 (registration, heartbeats), KIP-841 (controlled shutdown), KIP-858 (directories), KIP-966 (unclean
shutdown), KIP-1066 (cordoned directories).
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from itertools import islice

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import RESERVED_UUIDS, BrokerEpoch, DirectoryId, NodeId, TopicId
from kcli_protocol.messages.broker_heartbeat import BrokerHeartbeatRequest, BrokerHeartbeatResponse
from kcli_protocol.messages.broker_registration import BrokerRegistrationRequest, BrokerRegistrationResponse
from kcli_protocol.messages.unregister_broker import UnregisterBrokerRequest, UnregisterBrokerResponse
from kcli_protocol.values import value_class
from kcli_server.metadata.configs_lookup import StaticConfigs
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.controller.leader_election import (
    leads_any_partition,
    partition_changes,
    partitions_in_isr,
    partitions_in_isr_or_elr,
    partitions_without_leader,
)
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Broker, Image, PartitionEntry
from kcli_server.metadata.metadata_records import (
    BrokerRegistrationChangeRecord,
    EndPoint,
    FeatureRange,
    PartitionChangeRecord,
    Record,
    RegisterBrokerRecord,
    UnregisterBrokerRecord,
)
from kcli_server.model.features import (
    CORDONED_SINCE,
    DIRECTORIES_SINCE,
    ELR_VERSION,
    METADATA_VERSION,
)

FENCE, UNFENCE = 1, -1
PIECE = 1_000  # partitions per decision, which takes about 20 ms
PartitionUpdate = Callable[[Image, Iterable[PartitionEntry]], Iterable[PartitionChangeRecord]]


def register_broker(
    image: Image,
    static: StaticConfigs,
    request: BrokerRegistrationRequest,
    *,
    cluster_id: str,
    new_epoch: BrokerEpoch,
    session_alive: bool,
) -> ControllerResult[BrokerRegistrationResponse]:
    """Register a broker as fenced. The same incarnation only updates its registration, and keeps its epoch.

    new_epoch      higher than any before; Kafka uses the offset that the record will get
    session_alive  whether the registered incarnation has sent a heartbeat recently
    raises         Rejected: DUPLICATE_BROKER_REGISTRATION, INCONSISTENT_CLUSTER_ID, INVALID_REGISTRATION,
                   INVALID_REQUEST, UNSUPPORTED_VERSION
    """
    _check_registration(image, request, cluster_id, session_alive=session_alive)
    broker_id = NodeId(request.broker_id)
    previous = image.brokers.get(broker_id)
    same = previous if previous is not None and previous.incarnation_id == request.incarnation_id else None
    record = RegisterBrokerRecord(
        broker_id=broker_id,
        is_migrating_zk_broker=False,
        incarnation_id=request.incarnation_id,
        broker_epoch=new_epoch if same is None else same.epoch,
        end_points=tuple(
            EndPoint(listener.name, listener.host, listener.port, listener.security_protocol)
            for listener in request.listeners
        ),
        features=tuple(
            FeatureRange(feature.name, feature.min_supported_version, feature.max_supported_version)
            for feature in request.features
        ),
        rack=request.rack,
        fenced=same is None or same.fenced,
        in_controlled_shutdown=same is not None and same.in_controlled_shutdown,
        log_dirs=tuple(map(DirectoryId, request.log_dirs)),
    )
    records: list[Record] = []
    if same is None:
        partitions, change = _previous_incarnation(image, previous, request)
        records += partition_changes(image, static, partitions, **change)
    records.append(record)
    return ControllerResult(tuple(records), BrokerRegistrationResponse(broker_epoch=record.broker_epoch))


def _check_registration(
    image: Image, request: BrokerRegistrationRequest, cluster_id: str, *, session_alive: bool
) -> None:
    """Check that a broker belongs to this cluster, and may register now. Raises Rejected."""
    if request.cluster_id != cluster_id:
        raise Rejected(
            ErrorCode.INCONSISTENT_CLUSTER_ID,
            f"Expected cluster ID {cluster_id}, but got cluster ID {request.cluster_id}",
        )
    previous = image.brokers.get(NodeId(request.broker_id))
    is_other_incarnation = previous is not None and previous.incarnation_id != request.incarnation_id
    if previous is not None and is_other_incarnation and session_alive and not previous.in_controlled_shutdown:
        raise Rejected(
            ErrorCode.DUPLICATE_BROKER_REGISTRATION,
            "Another broker is registered with that broker id. If the broker was recently restarted this should "
            "self-resolve once the heartbeat manager expires the broker's session.",
        )
    features = {
        feature.name: (feature.min_supported_version, feature.max_supported_version) for feature in request.features
    }
    _check_features(image, features)
    _check_directories(image, request)


def _previous_incarnation(
    image: Image, previous: Broker | None, request: BrokerRegistrationRequest
) -> tuple[Iterator[PartitionEntry], dict[str, NodeId]]:
    """Return the partitions whose ISR may still contain the broker's previous incarnation.

    Also return the keyword arguments for `partition_changes` that remove that incarnation.

    previous  the broker's last registration; None if it was unregistered, so the broker's disk may have changed
    """
    broker_id = NodeId(request.broker_id)
    stopped_cleanly = previous is not None and previous.epoch == request.previous_broker_epoch
    if image.feature(ELR_VERSION) and not (stopped_cleanly and _has_its_replicas(image, previous, request)):
        return partitions_in_isr_or_elr(image, broker_id), {"unclean": broker_id}
    return partitions_in_isr(image, broker_id), {"remove": broker_id}


def _has_its_replicas(image: Image, previous: Broker | None, request: BrokerRegistrationRequest) -> bool:
    """Return whether the broker still has every log directory that holds one of its ISR or ELR replicas."""
    missing = set() if previous is None else {*previous.directories} - {*request.log_dirs}
    if not missing:
        return True
    broker_id = NodeId(request.broker_id)
    entries = partitions_in_isr_or_elr(image, broker_id)
    return all(entry.partition.directory(broker_id) not in missing for entry in entries)


def _check_features(image: Image, features: Mapping[str, tuple[int, int]]) -> None:
    """Check that a broker supports the cluster's level of each feature. Raises Rejected."""
    if METADATA_VERSION not in features:
        raise Rejected(ErrorCode.INVALID_REGISTRATION, "Request features do not contain 'metadata.version'")
    for name, level in image.features.items():
        low, high = features.get(name, (0, 0))
        if not low <= level <= high:
            raise Rejected(
                ErrorCode.UNSUPPORTED_VERSION,
                f"Unable to register because the broker does not support finalized version {level} of {name}. "
                f"The broker wants a version between {low} and {high}, inclusive.",
            )


def _check_directories(image: Image, request: BrokerRegistrationRequest) -> None:
    """Check the ids of the log directories with which a broker registers. Raises Rejected."""
    if image.metadata_version < DIRECTORIES_SINCE:
        return
    directories = set(request.log_dirs)
    if not directories:
        raise Rejected(ErrorCode.INVALID_REQUEST, "No directories specified in request")
    if any(directory.int < RESERVED_UUIDS for directory in directories):
        raise Rejected(ErrorCode.INVALID_REQUEST, "Reserved directory ID in request")
    if len(directories) < len(request.log_dirs):
        raise Rejected(ErrorCode.INVALID_REQUEST, "Duplicate directory ID in request")
    for broker in image.brokers.values():
        common = directories & set(broker.directories)
        if common and broker.broker_id != request.broker_id:
            raise Rejected(
                ErrorCode.INVALID_REQUEST,
                f"Broker {broker.broker_id} is already registered with directory {min(common)}",
            )


# Changes of thousands of partitions are split into several decisions


def _split_update(
    entries: Iterable[PartitionEntry], update: PartitionUpdate
) -> list[Callable[[Image], ControllerResult[None]]]:
    """Split an update of many partitions into controller operations of at most PIECE partitions each.

    Each operation reads the metadata image that is current when it runs.
    """
    partitions = [(entry.topic.topic_id, entry.partition_id) for entry in entries]

    def decide(image: Image, piece: list[tuple[TopicId, int]]) -> ControllerResult[None]:
        topics = ((image.topic_of(topic_id), index) for topic_id, index in piece)
        current = (
            PartitionEntry(topic, index, topic.partitions[index]) for topic, index in topics if topic is not None
        )
        return ControllerResult(tuple(update(image, current)), None)

    return [partial(decide, piece=partitions[start : start + PIECE]) for start in range(0, len(partitions), PIECE)]


def prepare_restart(
    image: Image,
    static: StaticConfigs,
    request: BrokerRegistrationRequest,
    *,
    cluster_id: str,
    session_alive: bool,
) -> list[Callable[[Image], ControllerResult[None]]]:
    """Return batched controller operations that remove a restarting broker from its ISRs ahead of its new registration.

    The registration itself handles the last batch, and any partitions that have changed in the meantime.
    """
    try:
        _check_registration(image, request, cluster_id, session_alive=session_alive)
    except Rejected:
        return []  # the registration will be rejected, too
    previous = image.brokers.get(NodeId(request.broker_id))
    if previous is not None and previous.incarnation_id == request.incarnation_id:
        return []
    partitions, change = _previous_incarnation(image, previous, request)
    return _split_update(partitions, lambda image, piece: partition_changes(image, static, piece, **change))[:-1]


def prepare_unfencing(
    image: Image, static: StaticConfigs, request: BrokerHeartbeatRequest
) -> list[Callable[[Image], ControllerResult[None]]]:
    """Return batched controller operations that elect a broker for leaderless partitions just before it is unfenced.

    The unfencing heartbeat itself handles the last batch. If the controller stops in between, some partitions have a
    fenced leader, which the next controller unfences at its next heartbeat.
    """
    broker_id = NodeId(request.broker_id)
    broker = image.brokers.get(broker_id)
    if broker is None or not broker.fenced or broker.epoch != request.broker_epoch:
        return []
    is_caught_up = request.current_metadata_offset >= broker.epoch
    if _next_state(broker, request, is_caught_up=is_caught_up, is_needed=False).fenced:
        return []
    partitions = partitions_without_leader(image)
    return _split_update(partitions, lambda image, piece: partition_changes(image, static, piece, add=broker_id))[:-1]


def prepare_fencing(
    image: Image, static: StaticConfigs, broker_id: NodeId
) -> list[Callable[[Image], ControllerResult[None]]]:
    """Return batched controller operations that remove a broker from all ISRs before it is fenced.

    If the controller fails midway, the next controller continues, since the broker is still due to be fenced, or is
    shutting down.
    """

    def update(image: Image, entries: Iterable[PartitionEntry]) -> Iterable[PartitionChangeRecord]:
        broker = image.brokers.get(broker_id)
        if broker is None or broker.fenced:
            return ()  # it may have registered again
        in_isr = (entry for entry in entries if broker_id in entry.partition.isr)
        return partition_changes(image, static, in_isr, remove=broker_id)

    return _split_update(partitions_in_isr(image, broker_id), update)


def fence_broker(image: Image, static: StaticConfigs, broker_id: NodeId) -> ControllerResult[None]:
    """Remove a broker from every ISR, and fence it. Does nothing if it is fenced or unknown."""
    broker = image.brokers.get(broker_id)
    if broker is None or broker.fenced:
        return ControllerResult((), None)
    changes = partition_changes(image, static, partitions_in_isr(image, broker_id), remove=broker_id)
    return ControllerResult((*changes, BrokerRegistrationChangeRecord(broker_id, broker.epoch, fenced=FENCE)), None)


def unfence_broker(image: Image, static: StaticConfigs, broker_id: NodeId) -> ControllerResult[None]:
    """Unfence a broker, and elect it as the leader of the leaderless partitions for which it is eligible.

    Does nothing if it is unfenced or unknown, or after a controlled shutdown: it comes back as a new incarnation.
    """
    broker = image.brokers.get(broker_id)
    if broker is None or not broker.fenced or broker.in_controlled_shutdown:
        return ControllerResult((), None)
    record = BrokerRegistrationChangeRecord(broker_id, broker.epoch, fenced=UNFENCE)
    image = apply_records(image, (record,))
    changes = partition_changes(image, static, partitions_without_leader(image), add=broker_id)
    return ControllerResult((record, *changes), None)


@value_class
class _NextState:
    fenced: bool
    shutting_down: bool
    may_stop: bool = False


def broker_heartbeat(
    image: Image, static: StaticConfigs, request: BrokerHeartbeatRequest, *, others_caught_up: bool = True
) -> ControllerResult[BrokerHeartbeatResponse]:
    """Determine the next state of a broker from its request.

    others_caught_up  whether all other active brokers have replayed the end of this broker's leaderships, so that a
                      controlled shutdown can end
    raises            Rejected: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH
    """
    broker_id = NodeId(request.broker_id)
    broker = require_broker(image, broker_id, request.broker_epoch)
    is_caught_up = request.current_metadata_offset >= broker.epoch
    is_stopping = request.want_shut_down or broker.in_controlled_shutdown
    is_needed = not others_caught_up or (is_stopping and leads_any_partition(image, broker_id))
    next_state = _next_state(broker, request, is_caught_up=is_caught_up, is_needed=is_needed)
    records: list[Record] = [*_directory_changes(image, static, broker, request)]
    image = apply_records(image, records)
    if next_state.may_stop or next_state.fenced:
        records += fence_broker(image, static, broker_id).records
    elif broker.fenced:
        records += unfence_broker(image, static, broker_id).records
    elif next_state.shutting_down and not broker.in_controlled_shutdown:
        records += _begin_controlled_shutdown(image, static, image.brokers[broker_id])
    response = BrokerHeartbeatResponse(
        is_caught_up=is_caught_up, is_fenced=next_state.fenced, should_shut_down=next_state.may_stop
    )
    return ControllerResult(tuple(records), response)


def require_broker(image: Image, broker_id: NodeId, epoch: int) -> Broker:
    """Return the registration of the broker that sends a request.

    Raises Rejected: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
    """
    broker = image.brokers.get(broker_id)
    if broker is None:
        raise Rejected(ErrorCode.BROKER_ID_NOT_REGISTERED, f"No broker registration found for broker id {broker_id}")
    if broker.epoch != epoch:
        raise Rejected(
            ErrorCode.STALE_BROKER_EPOCH, f"Expected broker epoch {broker.epoch}, but got broker epoch {epoch}"
        )
    return broker


def _next_state(broker: Broker, request: BrokerHeartbeatRequest, *, is_caught_up: bool, is_needed: bool) -> _NextState:
    """Decide from a heartbeat whether a broker is now fenced, is in controlled shutdown, and may stop.

    `is_needed` means that the broker leads partitions, or that other brokers still believe that it does.
    """
    if broker.fenced:
        wants_to_stay = request.want_fence or request.want_shut_down
        return _NextState(
            fenced=wants_to_stay or broker.in_controlled_shutdown or not is_caught_up,
            shutting_down=broker.in_controlled_shutdown,
            may_stop=request.want_shut_down,
        )
    if broker.in_controlled_shutdown or request.want_shut_down:
        may_stop = not is_needed or request.want_fence
        return _NextState(fenced=may_stop, shutting_down=True, may_stop=may_stop)
    return _NextState(fenced=request.want_fence, shutting_down=False)


def _begin_controlled_shutdown(image: Image, static: StaticConfigs, broker: Broker) -> Iterator[Record]:
    """Yield the records that start a controlled shutdown and remove the broker from up to PIECE partitions' ISRs."""
    record = BrokerRegistrationChangeRecord(broker.broker_id, broker.epoch, in_controlled_shutdown=1)
    yield record
    image = apply_records(image, (record,))
    partitions = islice(partitions_in_isr(image, broker.broker_id), PIECE)
    yield from partition_changes(image, static, partitions, remove=broker.broker_id)


def _directory_changes(
    image: Image, static: StaticConfigs, broker: Broker, request: BrokerHeartbeatRequest
) -> Iterator[Record]:
    """Remove the replicas in failed directories from their ISRs; store which directories are cordoned."""
    broker_id = broker.broker_id
    failed = {directory for directory in broker.directories if directory in request.offline_log_dirs}
    if failed:
        online = tuple(directory for directory in broker.directories if directory not in failed)
        yield BrokerRegistrationChangeRecord(broker_id, broker.epoch, log_dirs=online)
        partitions = (
            entry for entry in partitions_in_isr(image, broker_id) if entry.partition.directory(broker_id) in failed
        )
        yield from partition_changes(image, static, partitions, remove=broker_id)
    cordoned = request.cordoned_log_dirs
    if cordoned is None or image.metadata_version < CORDONED_SINCE:
        return
    if set(cordoned) != set(broker.cordoned_directories):
        yield BrokerRegistrationChangeRecord(
            broker_id, broker.epoch, cordoned_log_dirs=tuple(map(DirectoryId, cordoned))
        )


def unregister_broker(
    image: Image, static: StaticConfigs, request: UnregisterBrokerRequest
) -> ControllerResult[UnregisterBrokerResponse]:
    """Remove the registration of a broker, active or not. Raises Rejected(BROKER_ID_NOT_REGISTERED)."""
    broker_id = NodeId(request.broker_id)
    broker = image.brokers.get(broker_id)
    if broker is None:
        raise Rejected(ErrorCode.BROKER_ID_NOT_REGISTERED, f"Broker ID {broker_id} is not currently registered")
    changes = partition_changes(image, static, partitions_in_isr(image, broker_id), remove=broker_id)
    return ControllerResult((*changes, UnregisterBrokerRecord(broker_id, broker.epoch)), UnregisterBrokerResponse())
