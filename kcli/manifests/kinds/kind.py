"""The interface of a kind of resource, with the behavior that most kinds share."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import ClassVar, NamedTuple

from kcli.client.admin import Admin
from kcli.client.model.quotas import NewScram
from kcli.errors import BrokerError
from kcli.manifests.model import TOPICS, USERS, Catalog, Change, Edit, Node, Path, Resource, Scope, State, Step, Values
from kcli.manifests.notation import names, values
from kcli.manifests.notation.node_reader import MAX_NAME_BYTES, NodeReader
from kcli.report import printable

# Each rejection comes with the part of a change that was not made.
Rejections = list[tuple[Change, BrokerError]]
# New credentials, by user and mechanism.
Credentials = Mapping[tuple[str, str], NewScram]


class Query(NamedTuple):
    """Selects the resources of one kind, such as topics, to read from a cluster for comparison with a manifest.

    names    the resources to read even if the manifest's `manages` patterns do not match them
    omitted  receives a line for each thing in the cluster that a manifest cannot express
    """

    names: Collection[str]
    scope: Scope
    catalog: Catalog
    omitted: list[str]


class Batch(NamedTuple):
    """Manifest changes of one execution step, which are sent to the cluster together.

    `validate_only` is set only for the steps in the resource type's `validated_steps`. `warn` receives what the
    responses reveal about the changes. `pending_factors` are the topics whose replication factor an earlier step has
    yet to change.
    """

    changes: Sequence[Change]
    credentials: Credentials
    validate_only: bool = False
    warn: Callable[[str], None] = lambda _: None
    pending_factors: frozenset[str] = frozenset()
    is_undo: bool = False

    @property
    def step(self) -> Step:
        return self.changes[0].step


class Kind(ABC):
    """A kind of manifest resource, such as topics or ACLs.

    A kind defines how its resources are named, parsed, read from a cluster, compared and changed.

    section            the top-level name in a manifest
    noun               what messages call one resource
    scope_keys         the lists of `manages` that can cover its resources
    activities         the progress message for each step that changes such resources
    validated_steps    the steps that Kafka's protocol can validate without carrying them out
    fields_are_added   whether a plan shows a new field as added, and not as a changed default
    """

    section: ClassVar[str]
    noun: ClassVar[str]
    scope_keys: ClassVar[tuple[str, ...]]
    activities: ClassVar[Mapping[Step, str]]
    validated_steps: ClassVar[tuple[Step, ...]] = ()
    fields_are_added: ClassVar[bool] = False

    @abstractmethod
    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        """Parse the fields of one resource in a manifest. The last part of `path` is the resource's key."""

    @abstractmethod
    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        """Read the queried resources from the cluster, and return their fields by name.

        Other resources may be included.

        Raises Failure: the cluster does not report them.
        """

    @abstractmethod
    def step(self, field: str, old: str | None, new: str | None) -> Step:
        """Return the phase of applying a manifest in which `field` is changed from `old` to `new` (None: unset)."""

    @abstractmethod
    def send(self, admin: Admin, batch: Batch) -> Rejections:
        """Send changes in as few requests as possible. Raises Failure: their outcome is unknown."""

    # Names

    def name_of(self, key: str) -> str:
        """Return the resource name for a key in a manifest file. Raises ValueError: the key is malformed."""
        return key

    def key_of(self, name: str) -> str:
        """Return the key under which manifest files list a resource."""
        return name

    def field_of(self, key: str) -> str:
        """Return the canonical field name for a key below a resource. A field may have several spellings."""
        return key

    def short_field(self, field: str) -> str:
        """Return a field's name as it is displayed in manifest files and plans; by default, unchanged."""
        return field

    def short_value(self, field: str, value: str) -> str:
        """Format a field's canonical value as kcli writes it in files and plans."""
        return values.short_value(field, value)

    def title(self, name: str) -> str:
        return f"{self.noun} {printable(self.key_of(name))}"

    def count(self, resources: Collection[Collection[str]]) -> tuple[int, str]:
        """Return the count and the noun for `resources` in a plan's summary line, such as (3, "topic").

        Each resource is given as its field names.
        """
        return len(resources), self.noun

    # What a manifest manages

    def owner(self, name: str) -> tuple[str, str]:
        """Return the list of the manifest's `manages` section that applies to a resource, and the name to look up.

        For example, the ACLs of User:ann are managed if a pattern in the list `users` matches `ann`.
        """
        return self.section, name

    def is_internal(self, name: str) -> bool:
        """Whether a resource belongs to the brokers or to a service, so that `manages` never covers it."""
        return False

    def is_managed(self, scope: Scope | None, name: str) -> bool:
        """Return whether a resource matches the patterns in the manifest's `manages` section."""
        if scope is None or self.is_internal(name):
            return False
        scope_key, owner = self.owner(name)
        return names.matcher(scope.get(scope_key, ()))(owner)

    def is_covered(self, scope: Scope) -> bool:
        """Return whether the manifest's `manages` scope could cover any resource of this kind."""
        return any(map(scope.get, self.scope_keys))

    def select(self, query: Query, list_names: Callable[[], Iterable[str]]) -> list[str]:
        """Return the names of the resources to read for a query.

        `list_names` is called only if the scope covers this kind.
        """
        listed = list_names() if self.is_covered(query.scope) else ()
        return sorted({*query.names, *(name for name in listed if self.is_managed(query.scope, name))})

    # Files

    def read_section(self, reader: NodeReader, document: Mapping[str, Node], scope: Scope | None) -> State:
        """All resources of this kind in a manifest, whose top-level entries are `document`."""
        resources = {}
        for key, node in reader.mapping(document.get(self.section), (self.section,)).items():
            name = self.name_of(key)
            path = (self.section, key)
            if not key or len(key.encode(errors="replace")) > MAX_NAME_BYTES:
                reader.report(node, (self.section,), f"a name must be between 1 and {MAX_NAME_BYTES} bytes long")
            elif problem := self.name_problem(name) or self._scope_problem(scope, name):
                reader.report(node, path, problem)
            resources[Resource(self.section, name)] = self.read_file(reader, node, path)
        return resources

    def name_problem(self, name: str) -> str | None:
        """Return why a manifest cannot have a resource of this name, or None if it can."""
        return None

    def _scope_problem(self, scope: Scope | None, name: str) -> str | None:
        """Return an error if a resource is outside `manages`.

        Internal resources are allowed, although it never covers them.
        """
        if scope is None or self.is_internal(name) or self.is_managed(scope, name):
            return None
        scope_key, owner = self.owner(name)
        if scope_key not in scope and scope_key not in (TOPICS, USERS):
            return None
        return f"{owner} is outside the scope of this file. Add it to manages.{scope_key}."

    # Plans

    def edit(self, desired: Values, current: Values | None, *, set_passwords: bool) -> Edit:
        """Return the manifest's `desired` fields that differ from the resource's `current` fields on the cluster.

        `current` is None if the cluster does not have the resource.
        """
        return {field: value for field, value in desired.items() if (current or {}).get(field) != value}

    def removal(self, name: str, desired: Values | None, current: Values) -> Edit:
        """Return the fields that --prune removes. `desired` is None if the manifest does not have the resource."""
        return dict.fromkeys(field for field in current if field not in (desired or {}))

    def steps(self, current: Values, edit: Edit) -> Mapping[Step, Edit]:
        """Group the field changes of one resource by the execution step that applies them."""
        steps = dict[Step, dict[str, str | None]]()
        for field, value in edit.items():
            steps.setdefault(self.step(field, current.get(field), value), {})[field] = value
        return steps

    def why_rejected(self, change: Change, *, set_passwords: bool) -> Iterable[str]:
        """Return the reasons why kcli will not make a change, as whole sentences."""
        return ()

    def why_permanent(self, field: str, old: str | None) -> str | None:
        """Return why undo cannot restore a field's previous value, or None.

        The reason is worded to follow "Cannot be restored".
        """
        return None


def replaced_values(change: Change) -> Iterator[tuple[str, str, str]]:
    """Yield (field, old, new) for each field that has a value both before and after a change."""
    for field, new in change.new.items():
        if (old := change.old[field]) is not None and new is not None:
            yield field, old, new


def rejections_of(changes: Sequence[Change], responses: Sequence[object]) -> Rejections:
    """Return (change, error) for each change whose response is an error. Both sequences have the same order."""
    results = zip(changes, responses, strict=True)
    return [(change, response) for change, response in results if isinstance(response, BrokerError)]


def send_one_by_one(changes: Sequence[Change], send: Callable[[Change], None]) -> Rejections:
    rejections = Rejections()
    for change in changes:
        try:
            send(change)
        except BrokerError as error:
            rejections.append((change, error))
    return rejections
