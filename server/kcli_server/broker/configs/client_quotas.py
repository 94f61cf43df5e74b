"""The client quotas that apply on this node.

Source: KIP-13, KIP-546, KIP-612 (addresses).
"""

from collections.abc import Iterator, Mapping
from typing import Protocol
from weakref import WeakSet

from kcli_server.config import NodeConfig
from kcli_server.metadata.metadata_records import QuotaEntity
from kcli_server.model.connection_overrides import address
from kcli_server.ports import Clock
from kcli_server.quotas.quota_keys import IP
from kcli_server.quotas.quota_limits import EntityPart, QuotaLimits
from kcli_server.quotas.quota_meters import ClientQuotaMeter, QuotaMeters, QuotaUsage
from kcli_server.quotas.rates import Windows
from kcli_server.request_context import ClientConnection

Quotas = Mapping[frozenset[QuotaEntity], Mapping[str, float]]  # quotas as in a metadata image


class QuotaSession(Protocol):
    @property
    def client(self) -> ClientConnection: ...

    def forget(self) -> None:
        """Discard the client's cached quota meter, because quotas have changed."""
        ...


class ClientQuotas:
    def __init__(self, config: NodeConfig, quotas: Quotas, clock: Clock) -> None:
        number = config.number
        self._meters = QuotaMeters(
            Windows(number("quota.window.num"), number("quota.window.size.seconds") * 1000),
            Windows(number("controller.quota.window.num"), number("controller.quota.window.size.seconds") * 1000),
        )
        self._clock = clock
        self._sessions: WeakSet[QuotaSession] = WeakSet()
        self._quotas: Quotas = {}
        self.follow(quotas)

    def follow(self, quotas: Quotas) -> None:
        """Apply the latest metadata image's client quotas, and invalidate each connection's cached quota meter."""
        if quotas is self._quotas:
            return
        self._quotas = quotas
        self._meters.set_limits(limits(quotas))
        for session in list(self._sessions):
            session.forget()

    @property
    def clients(self) -> list[ClientConnection]:
        """The connected clients."""
        return [session.client for session in list(self._sessions) if session.client.connected]

    def forget_usage(self) -> None:
        """Reset the recorded usage, so that no client is throttled for its past traffic."""
        self._meters.forget_usage()
        for session in list(self._sessions):
            session.forget()

    def used(self) -> Iterator[QuotaUsage]:
        """Return the recent quota usage of each client that has a quota."""
        return self._meters.usage(self._clock.now_ms())

    def watch(self, session: QuotaSession) -> None:
        """Call the session's `forget` whenever quotas change, for as long as the session exists."""
        self._sessions.add(session)

    def meter(self, principal: str, client_id: str | None) -> ClientQuotaMeter | None:
        """Return a client's quota meter, or None if the client has no quota."""
        return self._meters.client_meter(principal.partition(":")[2], client_id or "") if self._quotas else None

    def seconds_to_hold(self, address: str) -> float:
        """Return how long to hold a new connection before closing it, if its IP exceeds the rate quota.

        0 means that the connection is accepted.
        """
        return self._meters.record_connection(address, self._clock.now_ms()) / 1000 if self._quotas else 0.0


def limits(quotas: Quotas) -> QuotaLimits:
    return QuotaLimits((map(_part, entity), values) for entity, values in quotas.items())


def _part(part: QuotaEntity) -> EntityPart:
    """Convert one component of a quota entity to (type, name), normalizing the name if it is an IP address.

    An invalid address is kept, and matches no client.
    """
    name = part.entity_name
    return part.entity_type, (address(name) or name) if name and part.entity_type == IP else name
