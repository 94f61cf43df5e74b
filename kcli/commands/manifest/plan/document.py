"""Converts a cluster's state to a manifest document with short forms, for a new file or an updated file."""

import re
from collections import Counter
from collections.abc import Mapping, Sequence

from kcli.manifests import kinds
from kcli.manifests.kinds import KINDS
from kcli.manifests.model import (
    ACLS,
    FEATURES,
    PARTITIONS,
    RANGE,
    REPLICAS,
    TOPICS,
    UNSPECIFIED,
    USERS,
    Resource,
    Scope,
    State,
    Values,
)
from kcli.manifests.notation import acl_sentences, values
from kcli.manifests.plan.layers import escape
from kcli_security.scram import MIN_ITERATIONS

type Value = "str | int | float | bool | Sequence[Value] | Mapping[str, Value] | None"
Document = dict[str, Value]
PLAIN_INTEGER = re.compile("0|-?[1-9][0-9]*")


class OneLine(dict[str, Value]):
    """A dict that is written in YAML flow style, `{a: 1}`, so that truncating it makes the file invalid."""


class Writer:
    """Converts the resources of a cluster's state to manifest values.

    defaults  the manifest's topic defaults, which topics need not repeat
    releases  the level of metadata.version for each release name
    """

    def __init__(self, state: State, defaults: Values, releases: Mapping[str, int]) -> None:
        self._state, self._defaults = state, defaults
        self._releases = {str(level): release for release, level in releases.items()}
        self._variables = password_variables(sorted(name for section, name in state if section == USERS))

    def key(self, resource: Resource) -> str:
        return escape(kinds.key_of(resource))

    def resource(self, resource: Resource) -> Value:
        fields = self._state[resource]
        if resource.section == ACLS:
            return [*map(escape, acl_sentences.join(fields))]
        defaults = self._defaults if resource.section == TOPICS else {}
        return {
            escape(KINDS[resource.section].short_field(field)): self.field(resource, field)
            for field in values.in_order([*fields, *defaults])
            if self.exact(resource, field) != defaults.get(field)
        }

    def exact(self, resource: Resource, field: str) -> str | None:
        """Return the value of a resource's field, or None if it is not set.

        A replication factor that differs between partitions counts as not set, because a manifest leaves it unchanged.
        """
        value = self._state.get(resource, {}).get(field)
        return None if resource.section == TOPICS and field == REPLICAS and RANGE in (value or "") else value

    def field(self, resource: Resource, field: str) -> Value:
        value = self.exact(resource, field)
        if value is None:
            return None
        if resource.section == USERS:
            password = f"${{{self._variables[resource.name]}}}"
            is_usual = value in (UNSPECIFIED, str(MIN_ITERATIONS))
            return password if is_usual else {"password": password, "iterations": int(value)}
        if resource.section == FEATURES and field == "metadata.version":
            return self._releases.get(value, int(value))
        return _typed(escape(KINDS[resource.section].short_value(field, value)))


def _typed(text: str) -> Value:
    """Convert a string to a number or boolean where possible, so that YAML writes it without quotes."""
    if PLAIN_INTEGER.fullmatch(text) and values.INTEGER.fullmatch(text):
        return int(text)
    if re.fullmatch(r"[0-9]+\.[0-9]+", text) and repr(float(text)) == text:
        return float(text)
    return {"true": True, "false": False}.get(text, text)


def password_variables(users: Sequence[str]) -> dict[str, str]:
    """Return a distinct password variable for each user, such as BILLING_PASSWORD, even for `a-b` and `a.b`."""
    variables, counts = dict[str, str](), Counter[str]()
    for user in users:
        stem = re.sub("^(?=[0-9])|[^A-Z0-9]", "_", user.upper())
        counts[stem] += 1
        variables[user] = f"{stem}_PASSWORD" + (f"_{counts[stem]}" if counts[stem] > 1 else "")
    return variables


def common_defaults(state: State) -> dict[str, str]:
    """Return the partition count and replication factor that a majority of topics (at least two) share, if any."""
    topics = [fields for resource, fields in state.items() if resource.section == TOPICS]
    defaults = {}
    for field in (PARTITIONS, REPLICAS):
        for value, count in Counter(fields.get(field, RANGE) for fields in topics).most_common(1):
            if count > max(1, len(topics) // 2) and RANGE not in value:
                defaults[field] = value
    return defaults


def document_of(state: State, scope: Scope | None, releases: Mapping[str, int]) -> Document:
    """Build the sorted manifest document. `manages` comes last, so that a truncated file cannot be used to prune."""
    defaults = common_defaults(state)
    writer = Writer(state, defaults, releases)
    document = Document()
    if defaults:
        document["defaults"] = {field: int(value) for field, value in defaults.items()}
    for section, kind in KINDS.items():
        resources = sorted((resource for resource in state if resource.section == section), key=kinds.key_of)
        if resources:
            entries = {writer.key(resource): writer.resource(resource) for resource in resources}
            document[section] = entries[""] if section == FEATURES else entries
        elif section != TOPICS and kind.is_covered(scope or {}):
            # --prune rejects a missing section, so write an empty one. Not for topics, which ACLs may hide from the
            # user.
            document[section] = {}
    if scope is not None:
        document["manages"] = OneLine({key: [*map(escape, patterns)] for key, patterns in scope.items()})
    return document
