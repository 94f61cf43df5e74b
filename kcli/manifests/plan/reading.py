"""From the nodes of files to a Manifest, with all mistakes that can be found without a cluster.

schemas/manifest.schema.json describes the same form for editors. It is not used here: checking 5,000 topics against it
takes longer than all the rest, and its errors have no lines.
"""

import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial

from kcli.access.plan.principals import address
from kcli.client.model.acls import EVERY, OPERATIONS, Acl
from kcli.client.model.quotas import CLIENT_QUOTAS, IP, IP_QUOTAS
from kcli.manifests.model import (
    ACLS,
    ALL_BROKERS,
    BROKERS,
    FEATURES,
    GRANTED,
    GROUPS,
    ID,
    PARTITIONS,
    QUOTAS,
    REPLICAS,
    SECTIONS,
    TOPICS,
    UNSPECIFIED,
    USERS,
    Catalog,
    Manifest,
    Node,
    Problem,
    Resource,
    Scope,
    Severity,
    Values,
)
from kcli.manifests.plan import acl_sentences, layers, names, rules, values
from kcli.manifests.plan.layers import Path
from kcli.reassignments.plan import throttles
from kcli.text.spelling import did_you_mean
from kcli.topics.plan.selection import MIN_ISR
from kcli_security.scram import MAX_ITERATIONS, MECHANISMS, MIN_ITERATIONS

KEYS = ("cluster", "manages", "require", "defaults", *SECTIONS)
EXTENSION_PREFIX = "x-"  # of top-level names for the user's own use, such as anchors
TOPIC_NAME = re.compile(r"(?!\.\.?$)[a-zA-Z0-9._-]{1,249}")
MAX_NAME_BYTES = 32_767  # of a text in Kafka's protocol
MAX_COUNTS = {PARTITIONS: (1 << 31) - 1, REPLICAS: (1 << 15) - 1}
MAX_FEATURE_LEVEL = (1 << 15) - 1
THROTTLES = frozenset({*throttles.TOPIC_SETTINGS, *throttles.BROKER_SETTINGS})
# Settings of topics that older releases of Kafka have, and the prefixes of those of other brokers.
FOREIGN_SETTINGS = (
    "message.format.version",
    "message.timestamp.difference.max.ms",
    "message.downconversion.enable",
    "confluent.",
    "redpanda.",
    "listener.name.",
)


def read_manifest(sources: Sequence[Sequence[Node]], environment: Mapping[str, str], catalog: Catalog) -> Manifest:
    """What files say together. If its problems include errors, it is incomplete. sources: see `layers.combine`"""
    document, problems = layers.combine(sources, environment)
    roots = (root.value for documents in sources for root in documents if isinstance(root.value, Mapping))
    ends_with_scope = all([*root][-1] == "manages" for root in roots if "manages" in root)
    return _Reader(catalog, problems).read(document)._replace(ends_with_scope=ends_with_scope)


class _Reader:
    def __init__(self, catalog: Catalog, problems: list[Problem]) -> None:
        self._catalog, self._problems = catalog, problems
        self._reported = {(problem.file, problem.line, problem.path) for problem in problems if problem.severity}
        self._passwords: dict[tuple[str, str], Node] = {}
        self._defaults: Values = {}
        self._rules: list[tuple[rules.Rule, Node]] = []
        self._unknown_setting = cache(self._describe_unknown_setting)

    def read(self, document: Node) -> Manifest:
        sections = self._known_entries(document, (), KEYS)
        scope = self._scope(sections["manages"]) if "manages" in sections else None
        self._defaults = self._settings(sections.get("defaults"), ("defaults",), TOPICS)
        self._read_rules(sections.get("require"))
        readers: dict[str, Callable[[Node, Path], Values]] = {
            TOPICS: self._topic,
            ACLS: self._acls,
            USERS: self._user,
            QUOTAS: self._quotas,
            GROUPS: lambda node, path: self._settings(node, path, GROUPS),
            BROKERS: self._broker,
        }
        resources = dict[Resource, Values]()
        for section, read_values in readers.items():
            for key, node in self._mapping(sections.get(section), (section,)).items():
                resource = names.resource_of(section, key)
                self._check_name(resource, scope, node, (section, key))
                resources[resource] = read_values(node, (section, key))
        if levels := self._fields(sections.get(FEATURES), (FEATURES,), self._feature_level):
            resources[Resource(FEATURES, "")] = levels
        cluster_id = self._text(sections["cluster"], ("cluster",)) if "cluster" in sections else None
        problems = tuple(sorted(self._problems, key=lambda problem: problem[:2]))
        empty_sections = frozenset(section for section, node in sections.items() if node.value == {})
        return Manifest(resources, scope, self._passwords, self._defaults, cluster_id, problems, empty_sections)

    def _report(self, node: Node, path: Path, message: str, severity: Severity = Severity.ERROR) -> None:
        """A value whose variable is missing is not also reported as invalid."""
        if (node.file, node.line, ".".join(path)) not in self._reported:
            self._problems.append(Problem(node.file, node.line, ".".join(path), message, severity))

    def _mapping(self, node: Node | None, path: Path) -> Mapping[str, Node]:
        if node is None or node.value is None:
            return {}
        if isinstance(node.value, Mapping):
            return node.value
        self._report(node, path, "names with values are expected here: {name: value}")
        return {}

    def _known_entries(self, node: Node, path: Path, known: Sequence[str]) -> Mapping[str, Node]:
        children = self._mapping(node, path)
        for key, child in children.items():
            if key not in known and (path or not key.startswith(EXTENSION_PREFIX)):
                advice = did_you_mean(key, known) or f"Known: {', '.join(known)}."
                if not path and key in ("apiVersion", "meta", "projects", "services"):
                    advice = "'kcli manifest import' converts the files of other tools."
                shown = "..." if path[:1] == (USERS,) else key  # a misplaced password may look like a name
                self._report(child, (*path, shown), f"unknown name. {advice}")
        return {key: child for key, child in children.items() if key in known}

    def _text(self, node: Node, path: Path) -> str | None:
        if not isinstance(node.value, str):
            self._report(node, path, "a single value is expected here")
            return None
        if len(node.value.encode(errors="replace")) > MAX_NAME_BYTES:
            self._report(node, path, f"a value can have at most {MAX_NAME_BYTES} bytes")
            return None
        return node.value

    def _texts(self, node: Node, path: Path) -> Iterator[tuple[str, Node]]:
        """The items of a list; a single value is a list of one."""
        for item in node.value if isinstance(node.value, tuple) else () if node.value is None else (node,):
            if (text := self._text(item, path)) is not None:
                yield text, item

    def _fields(self, node: Node | None, path: Path, exact: Callable[[str, str], str]) -> dict[str, str]:
        """The fields of a mapping, without those that are null. A list stands for its items with commas between.

        exact  makes the exact value from a name and a text, or raises ValueError
        """
        fields = {}
        for name, child in self._mapping(node, path).items():
            if child.value is None and ":" in name:
                self._report(child, (*path, name), "a blank is missing after the colon")
            elif child.value is not None:
                texts = [text for text, _ in self._texts(child, (*path, name))]
                try:
                    if texts or child.value == ():
                        fields[name] = exact(name, ",".join(texts))
                except ValueError as error:
                    self._report(child, (*path, name), str(error))
        return fields

    def _scope(self, node: Node) -> Scope:
        scope = {}
        for key, child in self._known_entries(node, ("manages",), names.SCOPE_KEYS).items():
            patterns = [text for text, _ in self._texts(child, ("manages", key))]
            if key == USERS:
                patterns = [re.sub(f"^(!?){names.USER_TYPE}", r"\1", pattern) for pattern in patterns]
            elif key == TOPICS and (odd := [text for text in patterns if not re.fullmatch(r"!?[\w.*-]+", text)]):
                message = f"'{odd[0]}' can match no topic: only * is special here, and ! at the start"
                self._report(child, ("manages", key), message)
            scope[key] = tuple(patterns)
        return scope

    def _check_name(self, resource: Resource, scope: Scope | None, node: Node, path: Path) -> None:
        key, name = names.owner(resource)
        if not path[-1] or len(path[-1].encode(errors="replace")) > MAX_NAME_BYTES:
            self._report(node, path[:-1], f"a name has between 1 and {MAX_NAME_BYTES} bytes")
        elif resource.section == TOPICS and not TOPIC_NAME.fullmatch(name):
            self._report(node, path, "a topic's name has up to 249 ASCII letters, digits, '.', '_' and '-'")
        elif names.is_reserved(resource):
            self._report(node, path, "topics that begin with __ belong to the brokers; change them with kcli configs")
        elif names.is_internal(resource):
            # It may be named, though `manages` never covers it.
            return
        elif scope is not None and (key in scope or key in (TOPICS, USERS)) and not names.is_managed(scope, resource):
            self._report(node, path, f"{name} is outside of what this file manages. Add it to manages.{key}.")

    def _settings(self, node: Node | None, path: Path, section: str) -> dict[str, str]:
        settings = self._fields(node, path, partial(exact_field, self._catalog, section))
        children = node.value if node is not None and isinstance(node.value, Mapping) else {}
        for name, value in settings.items():
            if name in self._catalog.types[section]:
                if refusal := self._catalog.refusal(section, name, value):
                    self._report(children[name], (*path, name), refusal, Severity.DOUBT)
            elif not (section == TOPICS and name in MAX_COUNTS) and not name.startswith(FOREIGN_SETTINGS):
                self._report(children[name], (*path, name), *self._unknown_setting(section, name))
        return settings

    def _describe_unknown_setting(self, section: str, name: str) -> tuple[str, Severity]:
        advice = did_you_mean(name, [*self._catalog.types[section], *(MAX_COUNTS if section == TOPICS else ())])
        message = " ".join(filter(None, ("Apache Kafka has no such setting.", advice)))
        # Brokers accept any name for themselves, and then hide its value.
        return message, Severity.ERROR if section == BROKERS else Severity.DOUBT if advice else Severity.WARNING

    def _read_rules(self, node: Node | None) -> None:
        for field, child in self._mapping(node, ("require",)).items():
            if field not in (rules.NAME, *MAX_COUNTS, *self._catalog.types[TOPICS]):
                self._report(child, ("require", field), *self._unknown_setting(TOPICS, field))
            for text, item in self._texts(child, ("require", field)):
                try:
                    self._rules.append((rules.parse_rule(field, text, self._catalog), item))
                except ValueError as error:
                    self._report(item, ("require", field), str(error))

    def _topic(self, node: Node, path: Path) -> Values:
        own_nodes = node.value if isinstance(node.value, Mapping) else {}
        fields = {name: value for name, value in self._defaults.items() if name not in own_nodes}
        fields |= self._settings(node, path, TOPICS)
        for rule, source in self._rules:
            value = path[-1] if rule.field == rules.NAME else fields.get(rule.field)
            if not rules.is_met(rule, value):
                shown = "not set" if value is None else values.short_value(TOPICS, rule.field, value)
                message = f"it is {shown}, and {source.file}, line {source.line} requires {rule.text}"
                self._report(own_nodes.get(rule.field, node), (*path, rule.field), message, Severity.BROKEN_RULE)
        if MIN_ISR in fields and REPLICAS in fields and int(fields[MIN_ISR]) > int(fields[REPLICAS]):
            message = f"{MIN_ISR} is larger than its {fields[REPLICAS]} replica(s): producers with acks=all may fail"
            self._report(node, path, message, Severity.WARNING)
        return fields

    def _broker(self, node: Node, path: Path) -> Values:
        if path[-1] != ALL_BROKERS and not re.fullmatch("0|[1-9][0-9]{0,8}", path[-1]):
            self._report(node, path, f"the names here are ids of brokers, and '{ALL_BROKERS}' for all of them")
            return {}
        return self._settings(node, path, BROKERS)

    def _acls(self, node: Node, path: Path) -> Values:
        sentences = {}
        for text, item in self._texts(node, path):
            try:
                for acl in acl_sentences.parse(path[-1], text):
                    sentences[acl_sentences.sentence_of(acl)] = GRANTED
                    if reason := _why_useless(acl):
                        self._report(item, path, f"'{text}' has no effect: {reason}", Severity.WARNING)
            except ValueError as error:
                self._report(item, path, str(error))
        return sentences

    def _user(self, node: Node, path: Path) -> Values:
        """No message here quotes a value: it may be a password."""
        iterations = {}
        for mechanism, child in self._known_entries(node, path, [*MECHANISMS]).items():
            here = (*path, mechanism.lower())
            if child.value is None:
                continue
            is_long = isinstance(child.value, Mapping)
            parts = self._known_entries(child, here, ("password", "iterations")) if is_long else {"password": child}
            password, count = parts.get("password"), parts.get("iterations")
            if password is None or not isinstance(password.value, str):
                self._report(child, here, 'a password is expected here: "${NAME}" or "@/path/of/a/file"')
                continue
            if "${" not in password.value and not (password.value.startswith("@") and "/" in password.value):
                self._report(child, here, 'the password is in the file. Write "${NAME}" instead.', Severity.WARNING)
            self._passwords[path[-1], mechanism] = password
            try:
                text = UNSPECIFIED if count is None else _whole_number(str(count.value), MIN_ITERATIONS, MAX_ITERATIONS)
                iterations[mechanism] = text
            except ValueError as error:
                self._report(child, (*here, "iterations"), str(error))
        return iterations

    def _quotas(self, node: Node, path: Path) -> Values:
        known = IP_QUOTAS if names.parse_entity(path[-1])[0][0] == IP else CLIENT_QUOTAS

        def exact(name: str, text: str) -> str:
            if name not in known:
                raise ValueError(
                    f"unknown quota. Known: {', '.join(sorted(map(values.SHORT_QUOTA_NAMES.__getitem__, known)))}."
                )
            return values.exact_quota(name, text)

        return self._fields(node, path, exact)

    def _feature_level(self, name: str, text: str) -> str:
        if name == "metadata.version" and text in self._catalog.releases:
            return str(self._catalog.releases[text])
        return _whole_number(text, 0, MAX_FEATURE_LEVEL)


def exact_field(catalog: Catalog, section: str, name: str, text: str) -> str:
    """The exact value of a field of a topic, group or broker. Raises ValueError."""
    if section == TOPICS and name in MAX_COUNTS:
        return _whole_number(text, 1, MAX_COUNTS[name])
    if name == ID:
        raise ValueError("this is not a setting")
    if name in THROTTLES:
        raise ValueError("throttles belong to a running reassignment. Use apply --throttle.")
    kind = catalog.types[section].get(name)
    if kind == "password" or name.endswith((".password", ".jaas.config", ".keystore.key", ".secret")):
        raise ValueError("brokers do not report secret settings, so they cannot be compared. Use kcli configs.")
    return values.exact_setting(name, text, kind)


def _whole_number(text: str, lowest: int, highest: int) -> str:
    if not values.INTEGER.fullmatch(text.strip()) or not lowest <= int(text) <= highest:
        raise ValueError(f"a whole number from {lowest} to {highest} is expected here")
    return str(int(text))


def _why_useless(acl: Acl) -> str | None:
    """Brokers store such ACLs, so that an export may have them."""
    (kind, name, _), host = acl.pattern, acl.entry.host
    if acl.entry.operation not in ("ALL", *OPERATIONS[kind]):
        return f"a {kind} has no operation {acl.entry.operation}"
    if kind == "TOPIC" and name != EVERY and not re.fullmatch(r"[a-zA-Z0-9._-]+", name):
        return "no topic can have such a name"
    if host != EVERY and "/" not in host and address(host) != host:
        return f"brokers compare the text of addresses{f': write {address(host)}' if address(host) else ', not names'}"
    return None
