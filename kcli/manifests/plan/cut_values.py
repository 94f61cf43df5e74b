"""Finds the values that a comma has cut short: YAML reads `{a: 1,000}` as `a: 1`, and a key `000` without a value."""

from collections.abc import Iterator, Mapping, Sequence

from kcli.manifests.kinds import KINDS, SCOPE_KEYS
from kcli.manifests.kinds.configs import FOREIGN_CONFIGS
from kcli.manifests.kinds.quotas import QUOTA_NAMES
from kcli.manifests.kinds.topics import TOPIC_FIELDS
from kcli.manifests.model import CUT_VALUE, USERS, Catalog, Node, Path, Problem
from kcli.manifests.notation import rules
from kcli.manifests.notation.node_reader import EXTENSION_PREFIX

# The keys that can stand beside a single value, apart from configs and features.
OWN_KEYS = frozenset({
    *KINDS, *SCOPE_KEYS, *TOPIC_FIELDS, *TOPIC_FIELDS.values(), *QUOTA_NAMES, *QUOTA_NAMES.values(), rules.NAME,
    "manages", "require", "defaults",
})  # fmt: skip
FEATURE_SUFFIX = ".version"


def find(documents: Sequence[Node], catalog: Catalog) -> list[Problem]:
    """Return an error for each value that is followed by a comma and a word that is not the name of a field.

    A field's name may stand alone, which removes its inherited value. So may any key that has a value elsewhere.
    """
    # Below `users`, an unknown key is an error anyway, and a path could reveal a misplaced password.
    suspects = [
        (path, node)
        for document in documents
        for path, node in _values(document, ())
        if node.after_comma and path[0] != USERS and not path[0].startswith(EXTENSION_PREFIX)
    ]
    if not suspects:
        return []
    fields = OWN_KEYS.union(*catalog.types.values())
    fields |= {path[-1] for document in documents for path, _ in _values(document, ())}
    return [
        Problem(node.file, node.line, ".".join(path), CUT_VALUE)
        for path, node in suspects
        # In `{a: 1, retention.ms:7d}`, the mistake is the missing space.
        if (name := str(node.after_comma).partition(":")[0]) not in fields
        and not (name.startswith(FOREIGN_CONFIGS) or name.endswith(FEATURE_SUFFIX))
    ]


def _values(node: Node, path: Path) -> Iterator[tuple[Path, Node]]:
    """Yield each string and list in the mappings below a node, with its path."""
    for key, child in node.value.items() if isinstance(node.value, Mapping) else ():
        if isinstance(child.value, str | tuple):
            yield (*path, key), child
        else:
            yield from _values(child, (*path, key))
