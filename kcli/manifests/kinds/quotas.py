"""Quotas in a manifest. A resource is an entity such as `client-id=web`, and its fields have Kafka's names."""

import json
import re
from collections.abc import Mapping
from typing import ClassVar

from kcli.client.admin import Admin
from kcli.client.model.quotas import CLIENT, CLIENT_QUOTAS, IP, IP_QUOTAS, USER, Entity
from kcli.manifests.kinds.kind import Batch, Kind, Query, Rejections, send_one_by_one
from kcli.manifests.model import QUOTAS, USERS, Change, Node, Path, Step, Values
from kcli.manifests.notation import values
from kcli.manifests.notation.names import QUOTED, quote, unquote
from kcli.manifests.notation.node_reader import NodeReader

DEFAULT_ENTITY = "<default>"
ENTITY_PART = re.compile(rf'({USER}|{CLIENT}|{IP})=({QUOTED}|[^\s"]+)\s*')
ENTITY_STARTS = tuple(f"{entity_type}=" for entity_type in (USER, CLIENT, IP))
ENTITY_TYPES = ((USER,), (CLIENT,), (USER, CLIENT), (IP,))
QUOTA_NAMES = {
    "producer": "producer_byte_rate",
    "consumer": "consumer_byte_rate",
    "requests": "request_percentage",
    "mutations": "controller_mutation_rate",
    "connections": "connection_creation_rate",
}
SHORT_QUOTA_NAMES = {exact: short for short, exact in QUOTA_NAMES.items()}


class Quotas(Kind):
    section = QUOTAS
    noun = "quota"
    scope_keys = (USERS, QUOTAS)
    activities: ClassVar = {Step.SET_QUOTAS: "Setting quotas", Step.REMOVE_QUOTAS: "Removing quotas"}
    validated_steps = (Step.SET_QUOTAS, Step.REMOVE_QUOTAS)
    fields_are_added = True

    def name_of(self, key: str) -> str:
        return entity_key(parse_entity(key))

    def field_of(self, key: str) -> str:
        return QUOTA_NAMES.get(key, key)

    def short_field(self, field: str) -> str:
        return SHORT_QUOTA_NAMES.get(field, field)

    def short_value(self, field: str, value: str) -> str:
        if field == QUOTA_NAMES["requests"]:
            return f"{value}%"
        size = values.short_size(value) if field.endswith("_byte_rate") else value
        return size if size == value else f"{size}/s"

    def owner(self, name: str) -> tuple[str, str]:
        """Return the `manages` list and name for a quota: `users` if its entity includes a user, otherwise `quotas`."""
        user = dict(parse_entity(name)).get(USER)
        return (QUOTAS, name) if user is None else (USERS, user)

    def read_file(self, reader: NodeReader, node: Node, path: Path) -> Values:
        known = IP_QUOTAS if parse_entity(path[-1])[0][0] == IP else CLIENT_QUOTAS

        def exact(name: str, text: str) -> str:
            if name not in known:
                raise ValueError(f"unknown quota. Valid quotas: {', '.join(sorted(map(self.short_field, known)))}.")
            return exact_quota(name, text)

        return reader.fields(node, path, exact)

    def read_cluster(self, admin: Admin, query: Query) -> Mapping[str, Values]:
        return {
            entity_key(entity): {name: _quota_text(rate) for name, rate in quotas.items()}
            for entity_types in ENTITY_TYPES
            for entity, quotas in admin.describe_client_quotas(dict.fromkeys(entity_types, True)).items()
        }

    def step(self, field: str, old: str | None, new: str | None) -> Step:
        return Step.REMOVE_QUOTAS if new is None else Step.SET_QUOTAS

    def send(self, admin: Admin, batch: Batch) -> Rejections:
        def alter(change: Change) -> None:
            quotas = {name: None if value is None else float(value) for name, value in change.new.items()}
            admin.alter_client_quotas(parse_entity(change.resource.name), quotas, validate_only=batch.validate_only)

        return send_one_by_one(batch.changes, alter)


def parse_entity(key: str) -> Entity:
    """Parse a quota entity: a user name, or parts such as `user=ann client-id=web`.

    Raises ValueError if it is invalid.
    """
    if not key.startswith(ENTITY_STARTS):
        return ((USER, None if key == DEFAULT_ENTITY else key),)
    matches = ENTITY_PART.findall(key)
    parts = {entity_type: None if word == DEFAULT_ENTITY else unquote(word) for entity_type, word in matches}
    entity_types = tuple(entity_type for entity_type in (USER, CLIENT, IP) if entity_type in parts)
    if ENTITY_PART.sub("", key) or len(matches) > len(parts) or entity_types not in ENTITY_TYPES:
        raise ValueError("expected a user name, client-id=NAME, user=NAME client-id=NAME, or ip=ADDRESS")
    return tuple((entity_type, parts[entity_type]) for entity_type in entity_types)


def entity_key(entity: Entity) -> str:
    """Format a quota entity in its canonical spelling, which `parse_entity` reads."""
    parts = dict(entity)
    user = parts.get(USER)
    if parts.keys() == {USER} and user not in ("", DEFAULT_ENTITY) and not (user or "").startswith(ENTITY_STARTS):
        return DEFAULT_ENTITY if user is None else user
    return " ".join(f"{part}={_entity_word(parts[part])}" for part in (USER, CLIENT, IP) if part in parts)


def _entity_word(name: str | None) -> str:
    if name is None:
        return DEFAULT_ENTITY
    return json.dumps(name) if name == DEFAULT_ENTITY else quote(name)


def exact_quota(name: str, text: str) -> str:
    """Return the canonical spelling of a value of the quota `name`. Raises ValueError if it is not a number or rate."""
    text = text.strip().removesuffix("%" if name == QUOTA_NAMES["requests"] else "/s")
    has_unit = name.endswith("_byte_rate") and not values.NUMBER.fullmatch(text)
    return _quota_text(float(values.read_size(text) if has_unit else values.read_number(text)))


def _quota_text(number: float) -> str:
    return str(int(number)) if number.is_integer() else repr(number)
