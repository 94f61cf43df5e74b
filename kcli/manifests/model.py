"""Manifests: what files say that a cluster should have, what it has, and the changes between the two.

Both sides are a `State`: for each resource its fields, with exact values as text. The file of each kind in `kinds` says
what its names and fields are.
"""

from collections.abc import Callable, Collection, Mapping
from enum import IntEnum
from typing import NamedTuple

from kcli.changes.effects.plan import Losses
from kcli.client.model import ConfigResource

TOPICS = "topics"
ACLS = "acls"
USERS = "users"
QUOTAS = "quotas"
GROUPS = "groups"
BROKERS = "brokers"
FEATURES = "features"
ID = "id"
PARTITIONS = "partitions"
REPLICAS = "replicas"
GRANTED = "granted"
# Stands for the id of a topic that is yet to be created, and for iterations that a file does not name.
UNSPECIFIED = ""
ALL_BROKERS = "default"
# Stands between the fewest and the most replicas of a topic whose partitions differ: 2..3
RANGE = ".."
# The replicas of a topic in a cluster that does not report them: a range without limits.
UNKNOWN_REPLICAS = RANGE


class Resource(NamedTuple):
    section: str
    name: str


Values = Mapping[str, str]
State = Mapping[Resource, Values]
# In an edit, None means that the field is not set.
Edit = Mapping[str, str | None]
Edits = Mapping[Resource, Edit]
# The keys that lead from the top of a document to a value.
Path = tuple[str, ...]


class Node(NamedTuple):
    """A value in a YAML file, with its place. Numbers and booleans stay text, as they were written."""

    value: "str | tuple[Node, ...] | Mapping[str, Node] | None"
    file: str
    line: int


class Severity(IntEnum):
    """How bad a problem is.

    DOUBT means that Apache Kafka of today would refuse a value, but another cluster may not. `check` fails then, and
    `apply` lets the cluster decide.
    """

    WARNING = 0
    DOUBT = 1
    BROKEN_RULE = 2
    ERROR = 3


class Problem(NamedTuple):
    """Something to say about a place in a file, whose path is a text such as topics.orders.replicas."""

    file: str
    line: int
    path: str
    message: str
    severity: Severity = Severity.ERROR


class Catalog(NamedTuple):
    """What Apache Kafka defines.

    types     for topics, groups and brokers the type of each setting, in lower case: long, list, password
    refusal   why a section's setting cannot have a value, or None if it can
    releases  the level of metadata.version for each release name, such as 4.1-IV1
    """

    types: Mapping[str, Mapping[str, str]]
    refusal: Callable[[str, str, str], str | None]
    releases: Mapping[str, int]


# What `manages` says: the patterns of names in each of its lists.
Scope = Mapping[str, tuple[str, ...]]


class Gap(NamedTuple):
    """A sign that a file is incomplete. If it names a section, only that section may lack something."""

    message: str
    section: str | None = None


class Manifest(NamedTuple):
    """What some files say together.

    scope            what `manages` says, or None if they do not have it
    passwords        for each user and mechanism what the file says; variables and files are read only to set a password
    defaults         the fields that topics have unless they say otherwise; they are in `resources` already
    cluster_id       the only cluster that the files are for
    empty_sections   the sections that are written as {}
    ends_with_scope  whether each `manages` is the last name of its document
    """

    resources: State
    scope: Scope | None = None
    passwords: Mapping[tuple[str, str], Node] = {}
    defaults: Mapping[str, str] = {}
    cluster_id: str | None = None
    problems: tuple[Problem, ...] = ()
    empty_sections: frozenset[str] = frozenset()
    ends_with_scope: bool = True
    gaps: tuple[Gap, ...] = ()


class Step(IntEnum):
    """The kinds of changes, in the order in which they are made.

    Settings come after new replicas and before fewer, so that min.insync.replicas can always be met. New partitions
    get as many replicas as the old ones, so they come later. Limits and denials are in place before access is granted,
    and a user can log in only after that. Nothing is taken away before all of this is done.
    """

    FEATURES = 1
    BROKER_SETTINGS = 2
    CREATE_TOPICS = 3
    ADD_REPLICAS = 4
    TOPIC_SETTINGS = 5
    REMOVE_REPLICAS = 6
    ADD_PARTITIONS = 7
    GROUP_SETTINGS = 8
    SET_QUOTAS = 9
    DENY = 10
    GRANT = 11
    SET_PASSWORDS = 12
    DELETE_PASSWORDS = 13
    REVOKE = 14
    REMOVE_DENIALS = 15
    REMOVE_QUOTAS = 16
    DELETE_TOPICS = 17


# The requests of these steps are harmless if the cluster has their values already.
IDEMPOTENT_STEPS = frozenset({
    Step.BROKER_SETTINGS, Step.TOPIC_SETTINGS, Step.GROUP_SETTINGS, Step.SET_QUOTAS, Step.REMOVE_QUOTAS,
    Step.DENY, Step.GRANT, Step.REVOKE, Step.REMOVE_DENIALS,
})  # fmt: skip


class Change(NamedTuple):
    """What one step does to one resource. `old` and `new` have the same fields."""

    step: Step
    resource: Resource
    old: Edit
    new: Edit

    @property
    def key(self) -> tuple[Step, Resource]:
        return self.step, self.resource

    def part(self, fields: Collection[str]) -> "Change":
        """The change of only these fields."""
        old, new = ({field: side[field] for field in fields} for side in (self.old, self.new))
        return self._replace(old=old, new=new)


class Cost(NamedTuple):
    """What a change does besides changing values.

    deletes_records  whether records are lost, or may be
    records          how many records are lost at once, or None if that is unknown
    bytes_to_copy    the bytes that brokers copy, or None if that is unknown or no replicas change
    groups           the groups whose members read the topic now
    notes            all of it in sentences
    """

    deletes_records: bool = False
    records: int | None = None
    bytes_to_copy: int | None = None
    groups: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()


class Plan(NamedTuple):
    """The way from the state of a cluster to another one.

    seen      the state that the plan was made from
    extras    deletions that --prune would add
    unowned   deletions that it would not: of resources that the files name, outside `manages`
    refusals  why the plan cannot be carried out
    notes     what it leaves as it is, and why
    warnings  which clients may stop working
    inherited the values in effect for settings that a change sets for the first time
    losses    what new configs do to records, as the costs show it
    """

    seen: State
    changes: tuple[Change, ...]
    extras: tuple[Change, ...] = ()
    unowned: tuple[Change, ...] = ()
    refusals: tuple[str, ...] = ()
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    costs: Mapping[tuple[Step, Resource], Cost] = {}
    inherited: Mapping[Resource, Values] = {}
    losses: Mapping[ConfigResource, Losses] = {}
