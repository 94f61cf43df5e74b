"""Subjects and their contexts. `:.test:orders-value` is a subject in the context `.test`, which has separate ids."""

import re

from kcli_server.schema_registry.core.errors import Code, RegistryError

DEFAULT_CONTEXT = "."
GLOBAL_SCOPE = ":.__GLOBAL:"  # its config and mode apply to all contexts that have none
ALL_CONTEXTS = ":*:"
_RESERVED = ("__GLOBAL", "__EMPTY")
_CONTROL_CHARACTERS = re.compile("[\x00-\x1f\x7f-\x9f]")


def split(subject: str) -> tuple[str, str]:
    """Split a subject into its context and its name within that context."""
    if not subject.startswith(":."):
        return DEFAULT_CONTEXT, subject
    context, _, name = subject[1:].partition(":")
    return context, name


def context_of(subject: str) -> str:
    return split(subject)[0]


def join(context: str, name: str) -> str:
    return name if context == DEFAULT_CONTEXT else f":{context}:{name}"


def normalize(subject: str) -> str:
    return join(*split(subject))


def relative_to(parent: str, subject: str) -> str:
    """Resolve a subject that `parent` refers to, in a reference or as an alias. It defaults to the parent's context."""
    return normalize(subject) if subject.startswith(":.") else join(context_of(parent), subject)


def is_in_scope(subject: str, scope: str) -> bool:
    """Whether a subject is in a scope: a subject, a context (`:.test:`), or empty for the default context."""
    context, name = split(scope)
    return subject == scope if name else context_of(subject) == context


def has_prefix(subject: str, prefix: str) -> bool:
    if prefix.startswith(ALL_CONTEXTS):
        return split(subject)[1].startswith(prefix.removeprefix(ALL_CONTEXTS))
    (context, name), (prefix_context, name_prefix) = split(subject), split(prefix)
    return context == prefix_context and name.startswith(name_prefix)


def check_valid(subject: str) -> None:
    """Check that a subject has no control characters and no reserved name. Raises RegistryError."""
    if _CONTROL_CHARACTERS.search(subject) or split(subject)[1] in _RESERVED:
        raise RegistryError(Code.INVALID_SUBJECT, f"The specified subject '{subject}' is not a valid.")
