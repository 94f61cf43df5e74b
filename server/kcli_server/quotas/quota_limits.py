"""QuotaLimits: which quota applies to a client: the first that is set, from the most specific one to the defaults.

Source: KIP-13, KIP-55 (quotas for users, and for users with client ids), KIP-546; the order is ClientQuotaManager's.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kcli_server.quotas.quota_keys import CLIENT_ID, IP, USER

EntityPart = tuple[str, str | None]  # a type and a name; None: the default of that type
Owner = tuple[str | None, str | None]  # the user and client id that share a quota; None: any


class QuotaLimit(NamedTuple):
    per_second: float
    owner: Owner


class QuotaLimits:
    """Looks up the quota that applies to a client or address. In its methods, `key` is a quota name (quota_keys.py)."""

    def __init__(self, quotas: Iterable[tuple[Iterable[EntityPart], Mapping[str, float]]] = ()) -> None:
        self._quotas = {frozenset(entity): values for entity, values in quotas}

    def client_limit(self, key: str, user: str, client_id: str) -> QuotaLimit | None:
        """Return the most specific limit of the quota `key` for a user and client id, or None if there is none."""
        for entity, owner in _candidate_entities(user, client_id):
            per_second = self._find_limit(key, *entity)
            if per_second is not None:
                return QuotaLimit(per_second, owner)
        return None

    def address_limit(self, key: str, address: str) -> float | None:
        limit = self._find_limit(key, (IP, address))
        return self._find_limit(key, (IP, None)) if limit is None else limit

    def _find_limit(self, key: str, *entity: EntityPart) -> float | None:
        return self._quotas.get(frozenset(entity), {}).get(key)


def _candidate_entities(user: str, client_id: str) -> Iterator[tuple[tuple[EntityPart, ...], Owner]]:
    """Yield the quota entities that may apply, most specific first. Client-id entities need a nonempty client id."""
    client_ids = (client_id, None) if client_id else ()
    for user_part in (user, None):
        for client_part in client_ids:
            yield ((USER, user_part), (CLIENT_ID, client_part)), (user, client_id)
        yield ((USER, user_part),), (user, None)
    for client_part in client_ids:
        yield ((CLIENT_ID, client_part),), (None, client_id)
