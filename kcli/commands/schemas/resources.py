"""A schema registry subject's versions and compatibility level, as `Resources` to change.

These changes are not journaled.
"""

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import NamedTuple

from kcli.changes.resources import Errors, Resources
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.commands.schemas import arguments, plan
from kcli.errors import ClusterChanged, ConfigurationError, Failure
from kcli.records.registry import NOT_FOUND, RegistryError, Schema
from kcli.records.registry.client import INSTANCE_FAILED, RegistryClient

# The key that stands for the registry's default compatibility level.
DEFAULT = ""


def pinned(registry: RegistryClient) -> Callable[[], None]:
    """Return a function that raises if the schema registry has switched to another Kafka cluster.

    The function compares cluster ids, and does nothing if the registry reports no id now.
    """
    cluster_id = registry.kafka_cluster_id()

    def check() -> None:
        if cluster_id is None or (current := registry.kafka_cluster_id()) == cluster_id:
            return
        if current is not None:
            raise ClusterChanged(registry.url, cluster_id, current)
        raise ConfigurationError(
            f"The schema registry at {registry.url} no longer reports its cluster ID", NOTHING_CHANGED
        )

    return check


class _OfRegistry[Value](Resources[str, Value]):
    """Base class for schema registry resources, which are keyed by subject."""

    def __init__(self, registry: RegistryClient) -> None:
        self.registry = registry

    def approve(self) -> None:
        self.registry.approve_change()

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def within(self, timeout_ms: int) -> AbstractContextManager[None]:
        """Ignore `timeout_ms`: the registry client uses one timeout for all requests."""
        return nullcontext()

    def is_rejection(self, failure: Failure) -> bool:
        return isinstance(failure, RegistryError) and failure.status not in INSTANCE_FAILED

    def name(self, key: str) -> str:
        return f"subject {key}"


class Registration(_OfRegistry[bool]):
    """The registration of a schema under a subject, as a resource to change.

    Its value is True if the subject already has the schema, in which case `schema_id` is set.
    """

    def __init__(self, registry: RegistryClient, schema: Schema, *, normalize: bool) -> None:
        super().__init__(registry)
        self._schema = schema
        self._normalize = normalize
        self.schema_id: int | None = None

    def read(self, keys: Collection[str]) -> dict[str, bool]:
        (subject,) = keys
        version = self.registry.lookup(subject, self._schema, normalize=self._normalize)
        if version is not None:
            self.schema_id = version.id
        return {subject: version is not None}

    def is_unchanged(self, previous: bool, actual: bool) -> bool:
        """Return True: registering a schema overwrites nothing, so a concurrent change does not matter."""
        return True

    def is_visible(self, key: str, requested: bool) -> bool:
        """Return whether to expect the registered schema in a lookup, to verify the registration.

        This is False once the registry has returned a schema id: a registry may modify a schema, and then not find it
        in the form in which it was sent.
        """
        return self.schema_id is None

    def send(self, values: Mapping[str, bool]) -> Errors[str]:
        (subject,) = values
        self.schema_id = self.registry.register(subject, self._schema, normalize=self._normalize)
        return {}


class Compatibility(_OfRegistry[str | None]):
    """A subject's compatibility level. The value is the effective level; a new value of None reverts to the default."""

    def read(self, keys: Collection[str]) -> dict[str, str | None]:
        return {subject: self.registry.compatibility(subject or None) for subject in keys}

    def is_visible(self, key: str, requested: str | None) -> bool:
        return requested is not None

    def send(self, values: Mapping[str, str | None]) -> Errors[str]:
        for subject, level in values.items():
            if level is None:
                self.registry.reset_compatibility(subject)
            else:
                self.registry.set_compatibility(level, subject or None)
        return {}

    def name(self, key: str) -> str:
        return f"the compatibility of {key or 'the registry'}"


class Versions(NamedTuple):
    """The version numbers of a subject: `active` excludes soft-deleted versions, and `existing` includes them.

    `ids` has the schema id of each version shown in the confirmation prompt.
    """

    active: frozenset[int]
    existing: frozenset[int]
    ids: Mapping[int, int]


NO_VERSIONS = Versions(frozenset(), frozenset(), {})


class VersionDeletion(_OfRegistry[Versions]):
    """Deletes some versions of a subject, or the whole subject.

    `deleted` has the versions that the registry reports deleted.
    """

    def __init__(
        self, registry: RegistryClient, deletion: plan.Deletion, *, is_whole: bool, permanent: bool, is_shown: bool
    ) -> None:
        super().__init__(registry)
        self._deletion = deletion
        self._is_whole = is_whole
        self._permanent = permanent
        self._identified = deletion.versions if is_shown else []
        self.deleted: set[int] = set()

    def read(self, keys: Collection[str]) -> dict[str, Versions]:
        (subject,) = keys
        existing = frozenset(_unless_missing(lambda: self.registry.versions(subject, deleted=True)))
        return {subject: self.versions(subject, arguments.active_versions(self.registry, subject), existing)}

    def versions(self, subject: str, active: Collection[int], existing: Collection[int]) -> Versions:
        """Return the subject's versions with their schema ids.

        The ids are needed because a version number is reused after a permanent deletion.
        """
        numbers = [number for number in self._identified if number in existing]
        ids = {number: self.registry.version(subject, number, deleted=True).id for number in numbers}
        return Versions(frozenset(active), frozenset(existing), ids)

    def matches(self, key: str, actual: Versions, requested: Versions) -> bool:
        return (actual.existing if self._permanent else actual.active).isdisjoint(self._deletion.versions)

    def send(self, values: Mapping[str, Versions]) -> Errors[str]:
        (subject,) = values
        # Registries require a soft delete before a permanent one.
        for is_permanent in [False] * bool(self._deletion.active) + [True] * self._permanent:
            self.deleted.update(_unless_missing(partial(self._delete, subject, permanent=is_permanent)))
        return {}

    def _delete(self, subject: str, *, permanent: bool) -> list[int]:
        if self._is_whole:
            return self.registry.delete_subject(subject, permanent=permanent)
        return [self.registry.delete_version(subject, self._deletion.versions[0], permanent=permanent)]


def _unless_missing(request: Callable[[], list[int]]) -> list[int]:
    """Return the versions from `request`, or [] on a 404.

    The client may have retried a deletion that had already succeeded.
    """
    try:
        return request()
    except RegistryError as error:
        if error.status != NOT_FOUND:
            raise
        return []
