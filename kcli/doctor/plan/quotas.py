"""The check for client quotas that are so small that clients hardly make progress."""

from collections.abc import Iterator

from kcli.client.model.quotas import Entity
from kcli.doctor.model import NOTE, ByteSize, Fact, Finding, Name, Snapshot

SMALL = 100_000  # bytes per second: after a batch of 1 MB, which clients may send, a client waits for 10 s
RATES = {"producer_byte_rate": "Producers", "consumer_byte_rate": "Consumers"}
ENTITY_TYPES = {"user": "users", "client-id": "clients"}


def quotas(snapshot: Snapshot) -> Iterator[Finding]:
    """Report very small byte rate quotas.

    Throttled clients wait silently, and brokers do not report which clients wait.
    """
    for entity, limits in sorted(snapshot.quotas.items(), key=repr):
        for quota, requests in RATES.items():
            rate = limits.get(quota)
            if rate is not None and rate < SMALL:
                facts: dict[str, Fact] = {"rate": ByteSize(int(rate)), "quota": quota}
                facts |= {_fact_name(kind): Name(name) for kind, name in entity if name is not None}
                message = f"{requests} are limited to {{rate}} per second on each broker, for {_description(entity)}."
                advice = "If that is not intended, raise {quota}. To see all quotas:"
                yield Finding(
                    check="quotas",
                    severity=NOTE,
                    message=message,
                    facts=facts,
                    advice=advice,
                    commands=(("configs", "--describe", *_options(entity)),),
                )


def _fact_name(kind: str) -> str:
    return kind.replace("-", "_")


def _description(entity: Entity) -> str:
    """Describe the clients that a quota entity applies to, as a message template such as "user {user}"."""
    return ", ".join(
        f"each {kind} without a quota of its own" if name is None else f"{kind} {{{_fact_name(kind)}}}"
        for kind, name in entity
    )


def _options(entity: Entity) -> Iterator[str]:
    for kind, name in entity:
        yield from ("--entity-type", ENTITY_TYPES[kind])
        yield from ("--entity-default",) if name is None else ("--entity-name", name)
