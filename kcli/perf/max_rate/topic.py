"""The topic of a search, and the space that it takes on the brokers' disks.

Retention alone cannot keep a fast run small: brokers apply it only every five minutes. So the search replaces its own
topic by an empty one between two steps, and no step may take more than half of the free space of any disk. The short
retention empties a topic that a killed search has left behind.
"""

import re
import secrets
from collections.abc import Callable
from typing import Self

from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.model import NewTopic, TopicPartition
from kcli.client.pipeline.stop_signals import DeferredStop
from kcli.command_line import options, suggestions
from kcli.errors import BrokerError, Failure
from kcli.perf.disk_check import describe_disks, topic_storage
from kcli.polling import Polling
from kcli.printing import print_message
from kcli.reassignments.topic_creation import create_topics, find_rules
from kcli.text.units import format_size
from kcli_protocol.errors import ErrorCode
from kcli_protocol.special_timestamps import EARLIEST, LATEST

PREFIX = "perf-max-"
OWN_NAME = re.compile(f"{PREFIX}[0-9a-f]{{8}}")
PARTITIONS_PER_BROKER = 3
SHORT_RETENTION = {"retention.ms": "60000"}
PROMPT_DELETION = {
    "cleanup.policy": "delete",
    "retention.bytes": str(1 << 27),
    "segment.bytes": str(1 << 27),
    "file.delete.delay.ms": "0",
}
# The topic is replaced when its replicas hold this much.
REPLACED_BYTES = 2 * 10**9
DISK_SHARE = 0.5
# The plan of a step relies on the room at the start of the search, which may have become slightly less.
ROOM_TOLERANCE = 1.2
# Apache Kafka frees the space of a deleted topic after a minute.
FREEING_S = 90.0
LOOK_S = 1.0
DELETION_MS = 15_000


class SearchTopic:
    """The topic of a search: the user's topic `name`, or else a temporary topic, deleted at the end of a `with` block.

    lost_brokers  the ids of the brokers that have left the cluster since the start, even if only for a while
    """

    def __init__(
        self,
        admin: Admin,
        connection: Connection,
        notice: Callable[[str], None],
        *,
        name: str | None,
        partitions: int | None,
        replication_factor: int | None,
    ) -> None:
        """Look up the brokers, and the user's topic. Raises Failure."""
        self._admin = admin
        self._connection = connection
        self._notice = notice
        self.brokers = admin.describe_cluster().brokers
        self.is_own = name is None
        self.name = name or ""
        self.leftovers: list[str] = []
        self.lost_brokers: set[int] = set()
        self._own_names: list[str] = []
        self._stored_bytes = 0.0
        self._freeing = Polling(0, LOOK_S)
        if name is None:
            self.partitions = partitions or PARTITIONS_PER_BROKER * len(self.brokers)
            self._template = NewTopic(
                "", self.partitions, replication_factor, configs=SHORT_RETENTION | PROMPT_DELETION
            )
            return
        topics = [topic for topic in admin.describe_topics([name]) if topic.partitions]
        if not topics:
            raise Failure(f"Topic {name} does not exist", "Omit --topic to use a temporary topic.")
        self.partitions = len(topics[0].partitions)
        self.replication_factor = len(topics[0].partitions[0].replicas)

    def __enter__(self) -> Self:
        if self.is_own:
            try:
                self._create()
            except BaseException:
                self.__exit__()
                raise
        return self

    def __exit__(self, *exception: object) -> None:
        """Delete the temporary topics, and print how to delete any that remain."""
        try:
            if self._own_names:
                # A signal may have interrupted the other connection in a request. Further signals wait for the
                # deletion.
                with (
                    DeferredStop(lambda: None),
                    options.open_admin(self._connection) as admin,
                    admin.within(DELETION_MS),
                ):
                    self._delete(admin)
        except Failure as failure:
            self._notice(failure.message)
        finally:
            self.leftovers = self._own_names
            for name in self.leftovers:
                command = suggestions.suggest_command("topics", "--delete", "--topic", name)
                self._notice(f"Topic {name} could not be deleted. Delete it with: {command}")

    def report_other_searches(self) -> None:
        """List the topics of other searches, which may have been killed. Raises Failure."""
        for topic in self._admin.list_topics():
            if OWN_NAME.fullmatch(topic.name) and topic.name != self.name:
                command = suggestions.suggest_command("topics", "--delete", "--topic", topic.name)
                self._notice(f"Topic {topic.name} is from another search. If that has ended, delete it with: {command}")

    def would_lose_records(self) -> bool:
        """Return whether the benchmark could delete records: the user's topic is not empty and sets retention.bytes."""
        if self.is_own or all(storage.retention_bytes < 0 for storage in topic_storage(self._admin, [self.name])):
            return False
        partitions = [TopicPartition(self.name, partition) for partition in range(self.partitions)]
        starts, ends = (
            self._admin.list_offsets(dict.fromkeys(partitions, timestamp)) for timestamp in (EARLIEST, LATEST)
        )
        return any(
            isinstance(start, BrokerError) or isinstance(end, BrokerError) or start.offset < end.offset
            for start, end in ((starts[tp], ends[tp]) for tp in partitions)
        )

    def refresh_brokers(self) -> None:
        """Look up which brokers the cluster has now. Raises Failure."""
        previous = self.brokers
        self.brokers = self._admin.describe_cluster().brokers
        self.lost_brokers |= {broker.id for broker in previous} - {broker.id for broker in self.brokers}

    def room_bytes(self) -> float | None:
        """Return how many bytes a step may write now, before replication; None if the brokers do not report disk space.

        Keys may send all records to one partition, and the replicas of a new topic may be placed on any disk.
        """
        disks = describe_disks(self._admin, self.brokers, [self.name])
        if not self.is_own:
            disks = [disk for disk in disks if disk.replicas] or disks
        return min(
            (disk.free_bytes * DISK_SHARE / min(self.replication_factor, len(disk.brokers)) for disk in disks),
            default=None,
        )

    def make_room(self, size: float, on_wait: Callable[[], None]) -> None:
        """Ensure that the brokers have disk space for a benchmark step that writes `size` bytes.

        A temporary topic may be deleted and recreated to free space. Raises Failure if the data does not fit.
        """

        def fits() -> bool:
            room_bytes = self.room_bytes()
            return room_bytes is None or size <= ROOM_TOLERANCE * room_bytes

        if self.is_own and self._stored_bytes and (self._stored_bytes >= REPLACED_BYTES or not fits()):
            self._delete(self._admin)
            self._stored_bytes = 0.0
            self._freeing = Polling(FREEING_S, LOOK_S)
            self._create()
        while not fits():
            if self._freeing.has_timed_out():
                raise Failure(
                    f"The next step would write {format_size(int(size * self.replication_factor))} with all replicas, "
                    "which could take more than half of the free space of a broker's disk",
                    "Free some space, or use a shorter --duration and --step-duration.",
                )
            on_wait()
            self._freeing.pause()
        self._stored_bytes += size * self.replication_factor

    def _create(self) -> None:
        self.name = f"{PREFIX}{secrets.token_hex(4)}"
        # The name is noted first, since a signal may come before the response.
        self._own_names.append(self.name)
        try:
            created = self._request_creation()
        except BrokerError:
            self._own_names.remove(self.name)
            raise
        self.replication_factor = created if created > 0 else len(self.brokers)

    def _request_creation(self) -> int:
        """Create the topic; return its replication factor, or -1 if the brokers do not report it.

        Raises BrokerError.
        """
        topic = self._template._replace(name=self.name)
        rules = find_rules(self._admin, [self.name])
        (result,) = create_topics(self._admin, [topic], rules, on_unmet_rule=print_message)
        if not isinstance(result, BrokerError):
            return result.replication_factor
        # Hosted clusters allow only some configs.
        is_about_configs = result.code in (ErrorCode.POLICY_VIOLATION, ErrorCode.INVALID_CONFIG)
        if is_about_configs and self._template.configs != SHORT_RETENTION:
            self._template = self._template._replace(configs=SHORT_RETENTION)
            return self._request_creation()
        if result.code == ErrorCode.TOPIC_AUTHORIZATION_FAILED:
            result.advice = f"kcli may not create {self.name}. Specify an existing topic with --topic."
        raise result

    def _delete(self, admin: Admin) -> None:
        """Delete the temporary topics. Raises Failure if a topic cannot be deleted."""
        for name, rejection in admin.delete_topics(self._own_names).items():
            if rejection and rejection.code != ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
                raise rejection
            self._own_names.remove(name)
