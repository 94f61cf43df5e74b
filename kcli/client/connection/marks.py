"""The marks of contexts, read-only and protected, and which of them applies to a cluster."""

import os
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.connection import Address, contexts, properties, registry_settings
from kcli.errors import Failure

READ_ONLY, PROTECTED = "read-only", "protected"
VARIABLE = "KCLI_READ_ONLY"
OFF = ("", "0", "false", "no", "off")


class Mark(NamedTuple):
    """READ_ONLY or PROTECTED, with the context that has the mark and what is known of its cluster.

    context  None: the variable has set the mark
    """

    level: str
    context: str | None
    cluster_id: str | None = None
    addresses: tuple[Address, ...] = ()
    registries: frozenset[str] = frozenset()


def stored_marks() -> list[Mark]:
    """The marks of the contexts and of the variable."""
    marks = [_mark(name, settings) for name, settings in contexts.marked_contexts().items()]
    return marks if os.environ.get(VARIABLE, "").strip().lower() in OFF else [Mark(READ_ONLY, None), *marks]


def applicable_mark(
    marks: Sequence[Mark],
    context: str | None,
    addresses: Collection[Address],
    find_cluster_id: Callable[[], str | None],
    registry_urls: Iterable[str] = (),
) -> Mark | None:
    """The variable's mark, or else that of the chosen context, or else the strictest of the same cluster or registry.

    find_cluster_id  is called only if the id decides; where one of the ids is unknown, the addresses decide
    """
    for name in (None, context):
        if own := next((mark for mark in marks if mark.context == name), None):
            return own
    registries = registry_settings.instances(",".join(registry_urls))
    cluster_id = find_cluster_id() if any(mark.cluster_id for mark in marks) else None

    def applies(mark: Mark) -> bool:
        if mark.registries & registries:
            return True
        if mark.cluster_id and cluster_id:
            return mark.cluster_id == cluster_id
        return not {*mark.addresses}.isdisjoint(addresses)

    return min(filter(applies, marks), key=lambda mark: mark.level != READ_ONLY, default=None)


def _mark(name: str, settings: Mapping[str, str]) -> Mark:
    # A mistyped mark in the file must not allow changes.
    level = PROTECTED if settings[contexts.PROTECTION] == PROTECTED else READ_ONLY
    registries = registry_settings.instances(settings.get("schema-registry", ""))
    return Mark(level, name, settings.get(contexts.CLUSTER_ID), _addresses(settings), frozenset(registries))


def _addresses(settings: Mapping[str, str]) -> tuple[Address, ...]:
    """Empty if the context has no valid ones: commands that use it report that."""
    with suppress(Failure):
        text = settings.get("bootstrap-server")
        if text is None and "command-config" in settings:
            text = properties.load(settings["command-config"]).get("bootstrap.servers")
        return properties.parse_addresses(text) if text else ()
    return ()
