"""The versions and the compatibility level of a subject as the resources of a change. They have no journal."""

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import AbstractContextManager, nullcontext
from functools import partial
from typing import NamedTuple

from kcli.changes.resources import Errors, Resources, Value
from kcli.command_line.conventions import NOTHING_CHANGED
from kcli.commands.schemas import arguments, plan
from kcli.errors import ClusterChanged, Failure, Setup
from kcli.records.registry import NOT_FOUND, RegistryRefused, Schema
from kcli.records.registry.client import INSTANCE_FAILED, RegistryClient

# The key of the registry's default level.
DEFAULT = ""


def pinned(registry: RegistryClient) -> Callable[[], None]:
    """The precondition of a change: its registry still belongs to the cluster that it has now, if it names one."""
    cluster_id = registry.kafka_cluster_id()

    def check() -> None:
        if cluster_id is None or (current := registry.kafka_cluster_id()) == cluster_id:
            return
        if current is not None:
            raise ClusterChanged(registry.url, cluster_id, current)
        raise Setup(f"The schema registry at {registry.url} no longer reports its cluster ID", NOTHING_CHANGED)

    return check


class _OfRegistry(Resources[str, Value]):
    """The key is a subject."""

    def __init__(self, registry: RegistryClient) -> None:
        self.registry = registry

    def approve(self) -> None:
        self.registry.approve_change()

    def pause(self, seconds: float) -> None:
        time.sleep(seconds)

    def within(self, timeout_ms: int) -> AbstractContextManager[None]:
        """The registry's client has one timeout for all requests."""
        return nullcontext()

    def is_rejection(self, failure: Failure) -> bool:
        return isinstance(failure, RegistryRefused) and failure.status not in INSTANCE_FAILED

    def name(self, key: str) -> str:
        return f"subject {key}"


class Registration(_OfRegistry[bool]):
    """The value is whether the subject has the schema. `schema_id` is known once it has."""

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

    def is_unchanged(self, former: bool, actual: bool) -> bool:
        """A registration replaces nothing."""
        return True

    def is_visible(self, key: str, requested: bool) -> bool:
        """A registry may add to a schema, and not find it again as it was sent. Its response has the id, though."""
        return self.schema_id is None

    def send(self, values: Mapping[str, bool]) -> Errors[str]:
        (subject,) = values
        self.schema_id = self.registry.register(subject, self._schema, normalize=self._normalize)
        return {}


class Compatibility(_OfRegistry[str | None]):
    """The value is the level that applies. None lets a subject follow the default."""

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
    """The versions of a subject. `ids` has the schema id of those that a prompt has shown."""

    active: frozenset[int]
    existing: frozenset[int]
    ids: Mapping[int, int]


NO_VERSIONS = Versions(frozenset(), frozenset(), {})


class VersionDeletion(_OfRegistry[Versions]):
    """The deletion of some versions, or of the whole subject. `deleted` has those that the registry reports."""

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
        """A number is used again after a permanent deletion, so only the id tells that it is the same schema."""
        numbers = [number for number in self._identified if number in existing]
        ids = {number: self.registry.version(subject, number, deleted=True).id for number in numbers}
        return Versions(frozenset(active), frozenset(existing), ids)

    def matches(self, key: str, actual: Versions, requested: Versions) -> bool:
        return (actual.existing if self._permanent else actual.active).isdisjoint(self._deletion.versions)

    def send(self, values: Mapping[str, Versions]) -> Errors[str]:
        (subject,) = values
        # Registries demand this order.
        for is_permanent in [False] * bool(self._deletion.active) + [True] * self._permanent:
            self.deleted.update(_unless_missing(partial(self._delete, subject, permanent=is_permanent)))
        return {}

    def _delete(self, subject: str, *, permanent: bool) -> list[int]:
        if self._is_whole:
            return self.registry.delete_subject(subject, permanent=permanent)
        return [self.registry.delete_version(subject, self._deletion.versions[0], permanent=permanent)]


def _unless_missing(request: Callable[[], list[int]]) -> list[int]:
    """What a deletion does not find is gone: the client repeats a request that has timed out."""
    try:
        return request()
    except RegistryRefused as refusal:
        if refusal.status != NOT_FOUND:
            raise
        return []
