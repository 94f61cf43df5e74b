"""The log directories of a stopped node, locked and opened as the node itself would."""

import json
import os

from kcli.client.connection import properties
from kcli.cluster.node_directory import NodeDirectory
from kcli.errors import Failure
from kcli.server_files import metadata_image, storage
from kcli_protocol.ids import DirectoryId
from kcli_server.log.log_manager import LogManager
from kcli_server.log.meta_properties import UnusableDirectory
from kcli_server.log.os_disk import OsDisk
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import Record
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.configs.effective import log_configs
from kcli_server.model.log_configs import LogConfig
from kcli_server.quorum.metadata_quorum import QUORUM_STATE
from kcli_server.quorum.metadata_snapshots import FIRST, SnapshotId, Snapshots
from kcli_server.system_ports import SystemClock, SystemRng


class StoppedNode:
    """The logs of a node that does not run, opened in this process.

    Raises Failure, OSError, Rejected. Call `close` or `logs.release` at the end.

    metadata_end  the offset after its last metadata record, and that record's epoch
    """

    def __init__(self, directory: NodeDirectory) -> None:
        directory.prepare_data()
        self.config = storage.load_config(properties.read(directory.configs), directory.configs, {})
        self.id = self.config.node_id
        disk = OsDisk()
        self.logs = LogManager(
            disk, SystemClock(), SystemRng(), self.config.log_dirs, metadata_dir=self.config.metadata_log_dir
        )
        try:
            self.logs.claim(self.id)
        except UnusableDirectory as error:
            raise Failure(str(error)) from error
        try:
            self.check_online()
            log = self.logs.open_metadata_log(LogConfig())
            self._metadata_directory, self._snapshots = log.path, Snapshots(disk, log.path)
            self.metadata_end = max([SnapshotId(log.leo, log.epochs.latest or 0), *self._snapshots.ids()])
        except BaseException:
            self.logs.release()
            raise

    @property
    def directory_ids(self) -> list[DirectoryId]:
        return [directory.directory_id for directory in self.logs.dirs if directory.directory_id]

    def formatted_records(self) -> tuple[Record, ...]:
        """Return the bootstrap metadata records (feature levels and users) written when the cluster was formatted."""
        return self._snapshots.read(FIRST).records

    def read_image(self) -> Image:
        """Return the metadata image at the end of the node's log.

        Raises Failure if the log is corrupt or incomplete, or the quorum is dynamic (kraft.version 1).
        """
        loaded = metadata_image.load_directory(self._metadata_directory)
        if loaded.troubles or not loaded.image.features:
            problem = loaded.troubles[0] if loaded.troubles else "it is incomplete"
            raise Failure(f"The metadata of node {self.id} cannot be used: {problem}.", "Start the cluster once.")
        if self._has_dynamic_quorum():
            raise Failure("A cluster with kraft.version 1 cannot hold a clone.", "Create another one with --dir.")
        return loaded.image

    def _has_dynamic_quorum(self) -> bool:
        path = os.path.join(self._metadata_directory, QUORUM_STATE)
        if not os.path.exists(path):
            return False
        with open(path, "rb") as file:
            return bool(json.load(file).get("data_version"))

    def log_configs(self, image: Image, topic: str) -> LogConfig:
        defaults = broker_configs(image, self.config.static, self.id)
        return log_configs(image.config(ResourceType.TOPIC, topic), defaults)

    def load_logs(self, image: Image) -> None:
        """Open the logs of all partitions, and recover them after a crash."""
        try:
            self.logs.load(lambda topic: self.log_configs(image, topic))
        except UnusableDirectory as error:
            raise Failure(str(error)) from error
        self.check_online()
        for log in self.logs:  # as a starting broker does: a new topic may need the name
            topic = image.topics.get(log.topic)
            if topic is None or log.topic_id not in (None, topic.topic_id):
                self.logs.set_aside(log.topic, log.partition)

    def check_online(self) -> None:
        """Check that no operation on one of the node's directories has failed. Raises Failure."""
        for directory in (self.logs.metadata_dir, *self.logs.dirs):
            if directory.offline is not None:
                raise Failure(f"Cannot write {directory.path}: {directory.offline}.")

    def close(self, image: Image) -> None:
        """Close the logs durably, preserving whether the broker's last run counts as a clean shutdown."""
        registration = image.brokers.get(self.id)
        has_never_run = registration is not None and not registration.end_points
        self.logs.close(registration.epoch if registration and has_never_run else self.logs.clean_epoch)
        self.check_online()
