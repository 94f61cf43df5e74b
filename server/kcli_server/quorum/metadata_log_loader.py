"""Opening the metadata log: the files on disk become the raft core, the image, and the quorum around them.

`quorum-state`, `promised-end` and the snapshots are in the log's directory.

Source: KIP-595, KIP-630, KIP-778, KIP-853.
"""

import logging
from collections.abc import Callable, Sequence

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.ids import METADATA_TOPIC, UNASSIGNED_DIR, NodeId, RaftEpoch
from kcli_protocol.records import batch, body, control
from kcli_protocol.values import value_class
from kcli_server.background.steps import run_to_end
from kcli_server.config import NodeConfig
from kcli_server.log import file_names
from kcli_server.log.log_manager import LogManager
from kcli_server.log.meta_properties import UnusableDirectory
from kcli_server.log.partition_log import PartitionLog
from kcli_server.metadata import bootstrap
from kcli_server.metadata.image import Image
from kcli_server.metadata.loader import MetadataLoader, build_image
from kcli_server.metadata.metadata_records import FeatureLevelRecord, Record
from kcli_server.model.features import METADATA_VERSION, unsupported_level
from kcli_server.model.log_configs import LONG_MAX, LogConfig
from kcli_server.net import advertised_addresses
from kcli_server.ports import Clock, Disk, Network, Rng
from kcli_server.quorum.metadata_quorum import QUORUM_STATE, MetadataQuorum, QuorumListener
from kcli_server.quorum.metadata_snapshots import BOOTSTRAP, FIRST, Snapshot, SnapshotId, Snapshots, read
from kcli_server.quorum.promised_end import PromisedEnd
from kcli_server.quorum.raft_peers import OnEvent, RaftPeers
from kcli_server.quorum.snapshot_generator import SnapshotGenerator, SnapshotLimits
from kcli_server.raft.election_state import ElectionState, parse_state
from kcli_server.raft.log_view import LogView
from kcli_server.raft.raft_configs import RaftConfig
from kcli_server.raft.raft_node import RaftNode
from kcli_server.raft.rpc import OffsetAndEpoch
from kcli_server.raft.voters import Endpoint, RaftPeer, ReplicaKey, Voter, VoterHistory, VoterSet

logger = logging.getLogger(__name__)

METADATA_DIRECTORY = file_names.directory(METADATA_TOPIC, 0)
MAX_BATCH_BYTES = 8 << 20
READ_BYTES = 1 << 20


@value_class
class OpenedQuorum:
    quorum: MetadataQuorum
    bootstrap_records: tuple[Record, ...]
    min_insync_replicas: str

    def bootstrap(self, image: Image) -> tuple[Record, ...]:
        """Return the records that the first controller must write, or none if the log already has metadata."""
        return () if image.features else bootstrap.first_records(self.bootstrap_records, self.min_insync_replicas)


def open_quorum(
    config: NodeConfig,
    cluster_id: str,
    logs: LogManager,
    disk: Disk,
    network: Network,
    clock: Clock,
    rng: Rng,
    node: QuorumListener,
    peers: Callable[[Network, str, int, int, OnEvent], RaftPeers] = RaftPeers,
) -> OpenedQuorum:
    """Open the metadata log and its snapshots, and build the Raft quorum member that uses them.

    `peers` creates the connections to other nodes.

    Raises Rejected, OSError: the log cannot be opened; CorruptSnapshot, ValueError: another file cannot be read.
    """
    log, removed_bytes = _open_log(config, logs, disk)
    snapshots = Snapshots(disk, log.path)
    snapshots.clear_unfinished()
    ids = _repair_start(log, snapshots.ids(), clock)
    limits = SnapshotLimits(
        bytes_between=config.number("metadata.log.max.record.bytes.between.snapshots"),
        interval_ms=config.number("metadata.log.max.snapshot.interval.ms"),
        retention_bytes=config.number("metadata.max.retention.bytes"),
        retention_ms=config.number("metadata.max.retention.ms"),
    )
    image, history = _read_metadata(config, log, snapshots, ids)
    bootstrap_records = _bootstrap(disk, logs.metadata_dir.path, snapshots, ids)
    _check_levels(logs.metadata_dir.path, image, bootstrap_records)
    if log.leo == 0 and not any(id_.end_offset for id_ in ids) and len(history.latest) == 1:
        _check_no_orphaned_topics(log, logs)
    configs = _raft_configs(config)
    promised = PromisedEnd(disk, log.path)
    view = _view(log, ids, promised.read())
    if not view.is_whole and len(history.latest) > 1:
        promised.log_corruption(config.node_id, view)
    elif removed_bytes:
        _warn_of_removed_bytes(log, removed_bytes)
    core = RaftNode(
        ReplicaKey(config.node_id, logs.metadata_dir.directory_id or UNASSIGNED_DIR),
        _election_state(disk, log.path),
        view,
        history,
        jitter=rng.below,
        config=configs,
        bootstrap=_bootstrap_peers(config),
        endpoints=_end_points(config, network),
    )

    def connect(on_event: OnEvent) -> RaftPeers:
        return peers(network, cluster_id, config.node_id, configs.request_timeout_ms, on_event)

    return OpenedQuorum(
        MetadataQuorum(
            core,
            log,
            loader=MetadataLoader(image),
            snapshots=SnapshotGenerator(snapshots, limits),
            clock=clock,
            node=node,
            cluster_id=cluster_id,
            connect=connect,
        ),
        bootstrap_records,
        str(config.number("min.insync.replicas")),
    )


def _read_metadata(
    config: NodeConfig, log: PartitionLog, snapshots: Snapshots, ids: list[SnapshotId]
) -> tuple[Image, VoterHistory]:
    """Return the latest snapshot's image, and the log's voter history. Raises Rejected if no voter is known."""
    image = Image()
    history = VoterHistory(_configured(config))
    if ids:
        image = _load_snapshot(snapshots.read(ids[-1]), ids[-1], history)
    _read_controls(log, history)
    if not history.latest.voters and not config.bootstrap_servers:
        raise Rejected(
            ErrorCode.INVALID_CONFIG,
            "No voter is known: set controller.quorum.voters, or format with `kcli storage format --standalone`.",
        )
    return image, history


def _check_levels(directory: str, image: Image, bootstrap_records: Sequence[Record]) -> None:
    """Check that this node supports the feature levels of the latest snapshot, or of the formatted directory.

    Raises UnusableDirectory.
    """
    formatted = {
        record.name: record.feature_level for record in bootstrap_records if isinstance(record, FeatureLevelRecord)
    }
    reason = unsupported_level({METADATA_VERSION: image.metadata_version} if image.features else formatted)
    if reason is not None:
        raise UnusableDirectory(f"This node is too old for {directory}: its {reason}")


def _check_no_orphaned_topics(log: PartitionLog, logs: LogManager) -> None:
    """Raise UnusableDirectory if a new cluster would start on a node that has partitions of another cluster."""
    directory = logs.any_partition()
    if directory is not None:
        raise UnusableDirectory(
            f"{directory} belongs to a topic, but the metadata log in {log.path} is empty. Is the disk with the "
            "metadata log mounted? A new cluster needs log directories without partitions."
        )


def _view(log: PartitionLog, ids: list[SnapshotId], promised: OffsetAndEpoch) -> LogView:
    """Summarize the metadata log's offsets, leader epochs and snapshots for the Raft state machine."""
    return LogView(
        start_offset=log.log_start_offset,
        end_offset=log.leo,
        epochs=[(RaftEpoch(epoch), start) for epoch, start in log.epochs.entries],
        snapshots=[OffsetAndEpoch(id_.end_offset, RaftEpoch(id_.epoch)) for id_ in ids if id_.end_offset > 0],
        promised=promised,
    )


def _open_log(config: NodeConfig, logs: LogManager, disk: Disk) -> tuple[PartitionLog, int]:
    """Open the metadata log. Return it with the number of unreadable bytes truncated. Raises Rejected, OSError."""
    directory = f"{logs.metadata_dir.path}/{METADATA_DIRECTORY}"
    before = _log_bytes(disk, directory)
    log = logs.open_metadata_log(_configs(config))
    return log, max(before - _log_bytes(disk, directory), 0)


def _log_bytes(disk: Disk, directory: str) -> int:
    """The size of the metadata log on disk; 0 if there is none yet."""
    if not disk.is_dir(directory):
        return 0
    return sum(disk.size(f"{directory}/{name}") for name in disk.list(directory) if name.endswith(file_names.LOG))


def _warn_of_removed_bytes(log: PartitionLog, removed_bytes: int) -> None:
    """Warn that unreadable records were truncated. That is harmless after a crash; otherwise the log was corrupt."""
    logger.warning(
        "the metadata log in %s cannot be read beyond offset %d: its last %d bytes are truncated. Keep the other "
        "controllers running until this node has fetched them again. If this is the only controller, and more is "
        "missing than the last moment before a crash, stop it and restore the log from a backup.",
        log.path, log.leo, removed_bytes,
    )  # fmt: skip


def _repair_start(log: PartitionLog, ids: list[SnapshotId], clock: Clock) -> list[SnapshotId]:
    """Align the log with the snapshots after a crash, and return the usable snapshots.

    The log must start where a snapshot ends, and reach at least to the latest snapshot.

    Raises Rejected(KAFKA_STORAGE_ERROR): the start of the log is missing, and no snapshot replaces it.
    """
    if ids and ids[-1].end_offset > log.leo:  # a snapshot was installed, and the log not truncated yet
        log.truncate_fully_and_start_at(ids[-1].end_offset, clock.timestamp_ms())
    usable = [id_ for id_ in ids if id_.end_offset >= log.log_start_offset]
    if log.log_start_offset > 0 and not usable:
        raise Rejected(
            ErrorCode.KAFKA_STORAGE_ERROR,
            f"{log.path} starts at offset {log.log_start_offset}, and no snapshot holds what came before.",
        )
    if log.log_start_offset > 0:  # older snapshots were deleted, and the log's new start not stored yet
        log.advance_log_start(usable[0].end_offset)
    return usable


def _configs(config: NodeConfig) -> LogConfig:
    return LogConfig(
        segment_bytes=config.number("metadata.log.segment.bytes"),
        segment_ms=config.number("metadata.log.segment.ms"),
        max_message_bytes=MAX_BATCH_BYTES,
        retention_bytes=-1,  # snapshots decide what may be deleted
        retention_ms=-1,
        flush_ms=LONG_MAX,
    )


def _raft_configs(config: NodeConfig) -> RaftConfig:
    return RaftConfig(
        election_timeout_ms=config.number("controller.quorum.election.timeout.ms"),
        election_backoff_max_ms=config.number("controller.quorum.election.backoff.max.ms"),
        fetch_timeout_ms=config.number("controller.quorum.fetch.timeout.ms"),
        request_timeout_ms=config.number("controller.quorum.request.timeout.ms"),
        retry_backoff_ms=config.number("controller.quorum.retry.backoff.ms"),
        listener=config.controller_listener_names[0],
        auto_join=config.flag("controller.quorum.auto.join.enable"),
    )


def _configured(config: NodeConfig) -> VoterSet:
    name = config.controller_listener_names[0]
    return VoterSet(
        Voter(ReplicaKey(voter.node_id), (Endpoint(name, voter.host, voter.port),)) for voter in config.voters
    )


def _end_points(config: NodeConfig, network: Network) -> tuple[Endpoint, ...]:
    """The addresses of this controller for other nodes."""
    reached = advertised_addresses.advertised_listeners(config, network) if config.is_controller else {}
    return tuple(
        Endpoint(name, reached[name].host, reached[name].port)
        for name in config.controller_listener_names
        if name in reached
    )


def _bootstrap_peers(config: NodeConfig) -> tuple[RaftPeer, ...]:
    """Return the peers of controller.quorum.bootstrap.servers, with placeholder node ids until they respond."""
    return tuple(RaftPeer(NodeId(-2 - n), host, port) for n, (host, port) in enumerate(config.bootstrap_servers))


def _election_state(disk: Disk, directory: str) -> ElectionState:
    try:
        return parse_state(disk.read(f"{directory}/{QUORUM_STATE}"))
    except FileNotFoundError:
        return ElectionState()


def _load_snapshot(snapshot: Snapshot, id_: SnapshotId, history: VoterHistory) -> Image:
    versions = [record.kraft_version for record in snapshot.controls if isinstance(record, control.KRaftVersion)]
    voters = [VoterSet.of(record) for record in snapshot.controls if isinstance(record, control.Voters)]
    history.reset(id_.end_offset, versions[-1] if versions else 0, voters[-1] if voters else None)
    if id_.end_offset == 0:
        return Image()
    return run_to_end(build_image(snapshot.records, id_.end_offset - 1, id_.epoch, snapshot.last_timestamp_ms))


def _read_controls(log: PartitionLog, history: VoterHistory) -> None:
    """Scan the metadata log, and add its Raft control records (such as voter changes) to `history`."""
    offset = log.log_start_offset
    while offset < log.leo:
        slice_ = log.read(offset, READ_BYTES, log.leo, minimum_one=True)
        for at, head in batch.headers(slice_.data):
            if head.is_control:
                for record in body.of_batch(slice_.data, at):
                    control_record = control.decode(record.key, record.value)
                    if control_record is not None and record.offset > history.latest_offset:
                        history.add(record.offset, control_record)
        offset = slice_.next_offset


def _bootstrap(disk: Disk, directory: str, snapshots: Snapshots, ids: Sequence[SnapshotId]) -> tuple[Record, ...]:
    """Return the bootstrap records that `format` wrote, or else the defaults of the newest metadata.version."""
    if FIRST in ids and (records := snapshots.read(FIRST).records):
        return records
    try:
        return read(disk, f"{directory}/{BOOTSTRAP}").records
    except FileNotFoundError:
        return bootstrap.bootstrap_records()
