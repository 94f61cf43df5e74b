"""What a tool supplies for a change: how its resources are read, changed, named, and written to the journal."""

from abc import ABC, abstractmethod
from collections.abc import Collection, Hashable, Iterable, Mapping
from contextlib import AbstractContextManager
from typing import ClassVar

from kcli import guard
from kcli.changes import outcomes
from kcli.changes.journal import ChangeEntry, Document, Journal
from kcli.changes.optional_reads import Unknown, if_allowed
from kcli.client.admin import Admin
from kcli.client.connection import Connection
from kcli.client.model import ZERO_ID
from kcli.client.model.results import recreation_error
from kcli.errors import BrokerError, Failure
from kcli_protocol.errors import ErrorCode

type Errors[Key: Hashable] = Mapping[Key, BrokerError | None]
TopicIds = Mapping[str, str]


class Resources[Key: Hashable, Value](ABC):
    """Reads and changes one kind of cluster resource, such as topic configs, as a mapping of keys to values.

    may_lag     whether a read may return a stale value: brokers learn of most changes from the controller
    entry       the id of the journal entry that recorded the change, once there is one
    connection  the connection to their cluster, if that is not the one that the command connects to
    """

    journal: ClassVar[Journal[ChangeEntry] | None] = None
    may_lag: ClassVar[bool] = True
    entry: str | None = None
    connection: Connection | None = None

    @abstractmethod
    def read(self, keys: Collection[Key]) -> Mapping[Key, Value]:
        """Read the current values of these resources from the cluster, omitting unknown values. Raises Failure."""

    @abstractmethod
    def send(self, values: Mapping[Key, Value]) -> Errors[Key]:
        """Send the requests that set the resources to `values`, and return each resource's error or None.

        Raises Failure if the whole request fails.
        """

    @abstractmethod
    def name(self, key: Key) -> str:
        """Return the resource's name for use in a sentence: "the offset of billing in orders-0"."""

    @abstractmethod
    def pause(self, seconds: float) -> None:
        """Wait between two reads."""

    @abstractmethod
    def within(self, timeout_ms: int) -> AbstractContextManager[None]:
        """Return a context manager that limits reads from the cluster to `timeout_ms`."""

    def describe(self, key: Key, value: Value) -> str:
        """Return the resource's name with a value, for use in a sentence."""
        return f"{self.name(key)}={value}"

    def approve(self) -> None:
        """Raise ChangeNotAllowed unless these resources may be changed."""
        guard.approve_change(self.connection)

    def topic(self, key: Key) -> str | None:
        """Return the topic whose deletion also removes this resource, or None."""
        return None

    def read_topic_ids(self, names: Collection[str]) -> TopicIds | None:
        """Return the IDs of the existing topics among `names`; None if the cluster does not report them."""
        return None

    def matches(self, key: Key, actual: Value, requested: Value) -> bool:
        """Whether a value that was read equals the requested value, allowing for the cluster's own formatting."""
        return actual == requested

    def is_unchanged(self, previous: Value, actual: Value) -> bool:
        """Whether two reads of a value agree, ignoring the parts that change on their own."""
        return previous == actual

    def is_visible(self, key: Key, requested: Value) -> bool:
        """Return whether the requested value can be verified by reading the resource back from the cluster."""
        return True

    def is_rejection(self, failure: Failure) -> bool:
        """Whether an error proves that nothing was changed."""
        return outcomes.is_rejection(failure)

    def to_entry(self, previous: Mapping[Key, Value], new: Mapping[Key, Value]) -> Document | None:
        """Return the journal entry fields that record a change from `previous` to `new` values.

        Return None if there is nothing to record.
        """
        return None

    def from_entry(self, entry: ChangeEntry) -> tuple[Mapping[Key, Value], Mapping[Key, Value]]:
        """Return the previous and the new values of these resources in a journal entry."""
        return {}, {}

    def irreversible_parts(self, entry: ChangeEntry) -> list[str]:
        """Return a line for each effect of an entry's change that restoring the previous values does not undo."""
        return []

    def read_if_allowed(self, keys: Collection[Key]) -> Mapping[Key, Value]:
        """Like `read`, but return no values if the read is rejected. For changes that do not depend on the values."""
        values = if_allowed(lambda: self.read(keys), self.is_rejection) if keys else {}
        return {} if isinstance(values, Unknown) else values

    def topics(self, keys: Iterable[Key]) -> list[str]:
        return sorted({topic for key in keys if (topic := self.topic(key)) is not None})


class ClusterResources[Key: Hashable, Value](Resources[Key, Value]):
    """Resources that are read and changed by requests of Kafka's protocol."""

    def __init__(self, admin: Admin, connection: Connection | None = None) -> None:
        self.admin = admin
        self.connection = connection

    def pause(self, seconds: float) -> None:
        self.admin.pause(seconds)

    def within(self, timeout_ms: int) -> AbstractContextManager[None]:
        return self.admin.within(timeout_ms)

    def read_topic_ids(self, names: Collection[str]) -> TopicIds | None:
        return topic_ids(self.admin, names)


def topic_ids(admin: Admin, names: Collection[str]) -> TopicIds | None:
    """The ids of the existing topics among these names; None if the user may not describe them.

    Read the IDs before anything else about the topics, so a deleted topic's value is not taken for its successor's.
    Brokers before Kafka 2.8 give all topics ZERO_ID.
    """

    def read() -> TopicIds:
        try:
            return {topic.name: topic.id for topic in admin.describe_topics(sorted(names))}
        except BrokerError as error:
            if error.code != ErrorCode.TOPIC_AUTHORIZATION_FAILED or len(names) == 1:
                raise
        # One topic that the user may not describe hides the others.
        requested_names = set(names)
        return {topic.name: topic.id for topic in admin.list_topics() if topic.name in requested_names}

    ids = if_allowed(read) if names else {}
    return None if isinstance(ids, Unknown) else ids


def replaced_topics(previous: TopicIds, current: TopicIds | None) -> dict[str, BrokerError]:
    """Return an error for each topic that was deleted or recreated since its previous ID was read."""
    if current is None:
        return {}
    errors = {}
    for name, previous_id in previous.items():
        if name not in current:
            errors[name] = BrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
        elif previous_id not in (current[name], ZERO_ID):
            errors[name] = recreation_error(name)
    return errors
