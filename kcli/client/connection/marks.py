"""The marks of contexts, read-only and protected, and which of them applies to a cluster."""

import os
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from kcli.client.connection import Address, contexts, properties, registry_configs
from kcli.client.connection.registry_configs import RegistryIdentity
from kcli.client.connection.routes import LOOPBACK
from kcli.errors import Failure

READ_ONLY = "read-only"
PROTECTED = "protected"
VARIABLE = "KCLI_READ_ONLY"
OFF = ("", "0", "false", "no", "off")


class Mark(NamedTuple):
    """The READ_ONLY or PROTECTED restriction of a saved context, with the identity of the cluster that it guards.

    context  None if $KCLI_READ_ONLY has set the mark
    """

    level: str
    context: str | None
    cluster_id: str | None = None
    addresses: tuple[Address, ...] = ()
    registries: frozenset[str] = frozenset()


def stored_marks() -> list[Mark]:
    """Return the read-only and protected marks from the contexts and from $KCLI_READ_ONLY."""
    marks = [_mark(name, configs) for name, configs in contexts.marked_contexts().items()]
    return marks if os.environ.get(VARIABLE, "").strip().lower() in OFF else [Mark(READ_ONLY, None), *marks]


def applicable_mark(
    marks: Sequence[Mark],
    context: str | None,
    addresses: Collection[Address],
    find_cluster_id: Callable[[], str | None],
    registry: RegistryIdentity | None = None,
) -> Mark | None:
    """Return the read-only or protected restriction that applies to a cluster, or None.

    $KCLI_READ_ONLY takes precedence, then the chosen context, then the strictest context for the same cluster or schema
    registry.

    find_cluster_id  called only if the id is needed; where either id is unknown, the addresses are compared
    registry         the schema registry to be changed. If it belongs to another cluster, that mark counts, too
    """
    if variable := next((mark for mark in marks if mark.context is None), None):
        return variable
    own = next((mark for mark in marks if mark.context == context), None)
    candidates = _marks_of_registry(marks, registry) if registry else []
    if own is None:
        cluster_id = find_cluster_id() if any(mark.cluster_id for mark in marks) else None
        candidates += [mark for mark in marks if _is_of_cluster(mark, cluster_id, addresses)]
    elif any(mark is own or _is_of_cluster(mark, own.cluster_id, own.addresses) for mark in candidates):
        return own
    else:
        candidates.append(own)
    return min(candidates, key=lambda mark: mark.level != READ_ONLY, default=None)


def _is_of_cluster(mark: Mark, cluster_id: str | None, addresses: Collection[Address]) -> bool:
    if mark.cluster_id and cluster_id:
        return mark.cluster_id == cluster_id
    return not {*map(_one_spelling, mark.addresses)}.isdisjoint(map(_one_spelling, addresses))


def _one_spelling(address: Address) -> Address:
    """Return the same value for all spellings of an address. Names are not resolved: clusters may share a gateway."""
    import ipaddress  # only a mark without a cluster id needs these
    import socket

    host = address[0].lower().removesuffix(".").partition("%")[0]
    with suppress(OSError, ValueError):  # not an IPv4 address, which may be as short as 127.1
        host = socket.inet_ntoa(socket.inet_aton(host))
    with suppress(ValueError):  # a host name
        number = ipaddress.ip_address(host)
        number = getattr(number, "ipv4_mapped", None) or number
        host = "localhost" if number.is_unspecified or str(number) in LOOPBACK else str(number)
    return host, address[1]


def _marks_of_registry(marks: Sequence[Mark], registry: RegistryIdentity) -> list[Mark]:
    """Return the marks of contexts that have one of the registry's URLs, or whose cluster stores its schemas."""
    from kcli.client.connection.registry_addresses import is_same_instance  # only changes of schemas need this

    urls = registry_configs.instances(",".join(registry.urls))
    cluster_id = registry.find_cluster_id() if any(mark.cluster_id for mark in marks) else None
    return [
        mark
        for mark in marks
        if (cluster_id and mark.cluster_id == cluster_id)
        or any(is_same_instance(url, marked_url) for url in urls for marked_url in mark.registries)
    ]


def _mark(name: str, configs: Mapping[str, str]) -> Mark:
    # A mistyped mark in the file must not allow changes.
    level = PROTECTED if configs[contexts.PROTECTION] == PROTECTED else READ_ONLY
    registries = registry_configs.instances(configs.get("schema-registry", ""))
    return Mark(level, name, configs.get(contexts.CLUSTER_ID), _addresses(configs), frozenset(registries))


def _addresses(configs: Mapping[str, str]) -> tuple[Address, ...]:
    """Return a context's bootstrap servers; empty if they are invalid, which the commands that use it report."""
    with suppress(Failure):
        text = configs.get("bootstrap-server")
        if text is None and "command-config" in configs:
            text = properties.load(configs["command-config"]).get("bootstrap.servers")
        return properties.parse_addresses(text) if text else ()
    return ()
