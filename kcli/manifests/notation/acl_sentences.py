"""ACLs as sentences: `[deny] OPERATION[+OPERATION] [TYPE] NAME [from HOST]`.

read orders.*              topics with the prefix `orders.`; a star alone is Kafka's wildcard
group billing-*            short for `read group billing-*`; `transactional-id X` is short for `write ...`
deny all "a b"* from ::1   a name with blanks, quotes or stars is in quotes
alter cluster
"""

import re
from collections.abc import Iterable
from functools import lru_cache

from kcli.client.model.acls import CLUSTER, EVERY, OPERATIONS, Acl, AclEntry, ResourcePattern
from kcli.manifests.model import ACLS, State
from kcli.manifests.notation.names import QUOTED, quote, unquote
from kcli.text.spelling import did_you_mean

ALLOW = "ALLOW"
DENY = "DENY"
LITERAL = "LITERAL"
PREFIXED = "PREFIXED"
USUAL_OPERATION = {"GROUP": "READ", "TRANSACTIONAL_ID": "WRITE"}
ALL_OPERATIONS = tuple(dict.fromkeys(["ALL", *(name for names in OPERATIONS.values() for name in names)]))
WORD = re.compile(rf'{QUOTED}\*?(?!\S)|[^\s"]+(?!\S)')
FORM = "Examples: 'read orders.*', 'read+write topic audit from 10.0.0.7', 'group billing', 'deny alter cluster'."
CACHED = 1 << 16


def _plain(word: str) -> str:
    """Normalize a word, so that describe-configs, DescribeConfigs and DESCRIBE_CONFIGS are equal."""
    return word.replace("-", "").replace("_", "").upper()


def _word(name: str) -> str:
    return name.lower().replace("_", "-")


KINDS = {_plain(kind): kind for kind in OPERATIONS}
OPERATION_NAMES = {_plain(name): name for name in ALL_OPERATIONS}


def kind_of(word: str) -> str | None:
    """Return Kafka's name for an ACL resource type given in any spelling, or None if it is unknown."""
    return KINDS.get(_plain(word))


def operation_of(word: str) -> str:
    """Return Kafka's name for an ACL operation given in any spelling. Raises ValueError."""
    if _plain(word) not in OPERATION_NAMES:
        advice = did_you_mean(word, map(_word, (*ALL_OPERATIONS, *USUAL_OPERATION))) or FORM
        raise ValueError(f"'{word}' is not an operation. {advice}")
    return OPERATION_NAMES[_plain(word)]


def parse(principal: str, sentence: str) -> list[Acl]:
    """Parse an ACL sentence such as "read+write orders" into ACLs, one for each operation. Raises ValueError."""
    pattern, operations, host, permission = _parse(sentence)
    return [Acl(pattern, AclEntry(principal, host, operation, permission)) for operation in operations]


@lru_cache(CACHED)
def _parse(sentence: str) -> tuple[ResourcePattern, tuple[str, ...], str, str]:
    words = WORD.findall(sentence)
    permission = ALLOW
    host = EVERY
    if words and words[0].upper() in (ALLOW, DENY):
        permission = words.pop(0).upper()
    if len(words) > 3 and words[-2] == "from":
        words, host = words[:-2], unquote(words[-1])
    if len(words) not in (2, 3) or WORD.sub("", sentence).strip():
        raise ValueError(f"'{sentence}' is not an ACL. {FORM}")
    first_kind = kind_of(words[0])
    second_kind = kind_of(words[1])
    if len(words) == 2 and first_kind in USUAL_OPERATION:
        return _pattern(first_kind, words[1]), (USUAL_OPERATION[first_kind],), host, permission
    operations = tuple(map(operation_of, re.split("[+,]", words[0])))
    if len(words) == 3:
        if second_kind is None:
            raise ValueError(f"'{words[1]}' is not a resource type: {', '.join(map(_word, OPERATIONS))}. {FORM}")
        return _pattern(second_kind, words[2]), operations, host, permission
    if second_kind == "CLUSTER":
        return ResourcePattern(second_kind, CLUSTER, LITERAL), operations, host, permission
    if second_kind is not None:
        raise ValueError(
            f"'{sentence}' has no resource name. For a topic with this name, use: {words[0]} topic {words[1]}"
        )
    return _pattern("TOPIC", words[1]), operations, host, permission


def _pattern(kind: str, word: str) -> ResourcePattern:
    if word == EVERY:
        return ResourcePattern(kind, EVERY, LITERAL)
    name = word.removesuffix("*")
    if "*" in name and not name.startswith('"'):
        raise ValueError(f"'{word}': ACLs support only prefixes, so * must be at the end")
    if not unquote(name):
        raise ValueError("a resource name cannot be empty")
    return ResourcePattern(kind, unquote(name), LITERAL if name == word else PREFIXED)


def sentence_of(acl: Acl) -> str:
    """Return an ACL's canonical sentence, such as "read orders", by which it is compared. The principal is omitted."""
    return _sentence(acl.pattern, (acl.entry.operation,), acl.entry.host, acl.entry.permission)


def join(sentences: Iterable[str]) -> list[str]:
    """Merge ACL sentences so that each resource has one for all its operations.

    Sorted with topics first and denials last.
    """
    operations = dict[tuple[str, ResourcePattern, str], set[str]]()
    for pattern, names, host, permission in map(_parse, sentences):
        operations.setdefault((permission, pattern, host), set()).update(names)
    kinds = [*OPERATIONS]
    return [
        _sentence(
            pattern, tuple(sorted(operations[permission, pattern, host], key=ALL_OPERATIONS.index)), host, permission
        )
        for permission, pattern, host in sorted(operations, key=lambda key: (key[0], kinds.index(key[1].kind), key))
    ]


@lru_cache(CACHED)
def _sentence(pattern: ResourcePattern, operations: tuple[str, ...], host: str, permission: str) -> str:
    name = quote(pattern.name) + "*" * (pattern.match == PREFIXED)
    name = EVERY if pattern[1:] == (EVERY, LITERAL) else name
    verbs = "+".join(map(_word, operations))
    if pattern == ("CLUSTER", CLUSTER, LITERAL):
        words = [verbs, "cluster"]
    elif pattern.kind == "TOPIC" and kind_of(name) is None:
        words = [verbs, name]
    elif permission == ALLOW and operations == (USUAL_OPERATION.get(pattern.kind),):
        words = [_word(pattern.kind), name]
    else:
        words = [verbs, _word(pattern.kind), name]
    return " ".join(["deny"] * (permission == DENY) + words + ["from", quote(host)] * (host != EVERY))


def is_denial(sentence: str) -> bool:
    """Return whether a sentence from `sentence_of` is a DENY ACL."""
    return sentence.startswith("deny ")


def is_expressible(acl: Acl) -> bool:
    """Whether kcli knows all parts of an ACL; a newer release of Kafka may have other operations or types."""
    return "UNKNOWN" not in (acl.pattern.kind, acl.pattern.match, acl.entry.operation, acl.entry.permission)


def acls_of(principal: str, sentences: Iterable[str]) -> list[Acl]:
    return [acl for sentence in sentences for acl in parse(principal, sentence)]


def all_acls(state: State) -> list[Acl]:
    return [acl for (section, name), values in state.items() if section == ACLS for acl in acls_of(name, values)]
