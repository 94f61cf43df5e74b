"""How manifests write names: words in quotes, principals, entities of quotas, and the patterns of `manages`."""

import json
import re
from collections.abc import Callable, Sequence
from functools import lru_cache

from kcli.client.model.quotas import CLIENT, IP, USER, Entity
from kcli.manifests.model import ACLS, FEATURES, QUOTAS, TOPICS, USERS, Resource, Scope
from kcli.topics.plan import internal_topics

USER_TYPE = "User:"
DEFAULT_ENTITY = "<default>"
RESERVED_PREFIX = "__"
QUOTED = r'"(?:[^"\\]|\\.)*"'
PLAIN_WORD = re.compile(r'[^\s"*]+')
ENTITY_PART = re.compile(rf'({USER}|{CLIENT}|{IP})=({QUOTED}|[^\s"]+)\s*')
ENTITY_STARTS = tuple(f"{kind}=" for kind in (USER, CLIENT, IP))
ENTITY_KINDS = ((USER,), (CLIENT,), (USER, CLIENT), (IP,))
SCOPE_KEYS = ("topics", "users", "groups", "quotas", "brokers")
CACHED_SCOPES = 64


def quote(name: str) -> str:
    """A name as one word: in the quotes of JSON if it has blanks, quotes, stars or invisible characters."""
    if PLAIN_WORD.fullmatch(name) and name.isprintable():
        return name
    return json.dumps(name, ensure_ascii=not name.isprintable())


def unquote(word: str) -> str:
    """Raises ValueError."""
    if not word.startswith('"'):
        return word
    try:
        name = str(json.loads(word))
        name.encode()  # half of a surrogate pair could not be sent
    except ValueError:
        raise ValueError(f"{word} is not a text in the quotes of JSON") from None
    return name


def principal_of(key: str) -> str:
    """The principal that a name below `acls` means: a user, unless it has a type."""
    return key if ":" in key else USER_TYPE + key


def principal_key(principal: str) -> str:
    name = principal.removeprefix(USER_TYPE)
    return principal if ":" in name or not name else name


def parse_entity(key: str) -> Entity:
    """Read a user's name, or parts such as `user=ann client-id=web`. Raises ValueError."""
    if not key.startswith(ENTITY_STARTS):
        return ((USER, None if key == DEFAULT_ENTITY else key),)
    rows = ENTITY_PART.findall(key)
    parts = {kind: None if word == DEFAULT_ENTITY else unquote(word) for kind, word in rows}
    kinds = tuple(kind for kind in (USER, CLIENT, IP) if kind in parts)
    if ENTITY_PART.sub("", key) or len(rows) > len(parts) or kinds not in ENTITY_KINDS:
        raise ValueError("write a user's name, client-id=NAME, user=NAME client-id=NAME, or ip=ADDRESS")
    return tuple((kind, parts[kind]) for kind in kinds)


def entity_key(entity: Entity) -> str:
    parts = dict(entity)
    user = parts.get(USER)
    if parts.keys() == {USER} and user not in ("", DEFAULT_ENTITY) and not (user or "").startswith(ENTITY_STARTS):
        return DEFAULT_ENTITY if user is None else user
    return " ".join(f"{kind}={_entity_word(parts[kind])}" for kind in (USER, CLIENT, IP) if kind in parts)


def _entity_word(name: str | None) -> str:
    if name is None:
        return DEFAULT_ENTITY
    return json.dumps(name) if name == DEFAULT_ENTITY else quote(name)


def resource_of(section: str, key: str) -> Resource:
    """The resource that a name in a section means. Raises ValueError."""
    if section == ACLS:
        return Resource(section, principal_of(key))
    return Resource(section, entity_key(parse_entity(key)) if section == QUOTAS else key)


def key_of(resource: Resource) -> str:
    """The name of a resource in its section."""
    return principal_key(resource.name) if resource.section == ACLS else resource.name


def owner(resource: Resource) -> tuple[str, str]:
    """The list of `manages` that decides about a resource, and its name there. A user owns ACLs and quotas."""
    if resource.section == ACLS:
        return USERS, resource.name.removeprefix(USER_TYPE)
    if resource.section == QUOTAS and (user := dict(parse_entity(resource.name)).get(USER)) is not None:
        return USERS, user
    return resource


def is_managed(scope: Scope | None, resource: Resource) -> bool:
    """Whether a resource lies inside `manages`. Internal topics never do."""
    if scope is None or resource.section == FEATURES or is_internal(resource):
        return False
    key, name = owner(resource)
    return matcher(scope.get(key, ()))(name)


def covers_section(scope: Scope, section: str) -> bool:
    """Whether resources of a section may lie inside `manages`."""
    return any(map(scope.get, {ACLS: (USERS,), QUOTAS: (USERS, QUOTAS)}.get(section, (section,))))


def is_internal(resource: Resource) -> bool:
    return is_reserved(resource) or (resource.section == TOPICS and internal_topics.is_internal(resource.name))


def is_reserved(resource: Resource) -> bool:
    """Whether this is a topic with the prefix of the brokers' own, which a manifest cannot name."""
    return resource.section == TOPICS and resource.name.startswith(RESERVED_PREFIX)


@lru_cache(CACHED_SCOPES)
def matcher(patterns: tuple[str, ...]) -> Callable[[str], bool]:
    """A test for names. A star stands for any text, and a pattern that begins with ! leaves names out."""
    included = _any_of([pattern for pattern in patterns if not pattern.startswith("!")])
    excluded = _any_of([pattern[1:] for pattern in patterns if pattern.startswith("!")])
    return lambda name: included(name) and not excluded(name)


def _any_of(patterns: Sequence[str]) -> Callable[[str], bool]:
    from fnmatch import translate  # its expressions take linear time, however many stars there are

    plain = {pattern for pattern in patterns if "*" not in pattern}
    escaped = (re.sub(r"[\[?]", r"[\g<0>]", pattern) for pattern in patterns if "*" in pattern)
    expression = re.compile("|".join(map(translate, escaped)) or "(?!)")
    return lambda name: name in plain or expression.match(name) is not None
