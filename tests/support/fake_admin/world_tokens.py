"""The delegation tokens of the cluster in memory. Requests come from User:me."""

import base64
from collections.abc import Collection

from kcli.client.model.tokens import DelegationToken
from kcli.errors import BrokerError

NOT_FOUND = 62
ME, BEGAN_MS, DAY_MS = "User:me", 1_700_000_000_000, 86_400_000


class TokensWorld:
    def __init__(self) -> None:
        self.tokens: dict[str, DelegationToken] = {}

    def create_delegation_token(
        self, owner: str | None, renewers: Collection[str], lifetime_ms: int
    ) -> DelegationToken:
        number = len(self.tokens) + 1
        hmac = base64.b64encode(b"secret %d" % number).decode()
        latest_ms = BEGAN_MS + (7 * DAY_MS if lifetime_ms < 0 else lifetime_ms)
        times = (BEGAN_MS, min(BEGAN_MS + DAY_MS, latest_ms), latest_ms)
        self.tokens[hmac] = DelegationToken(f"token-{number}", hmac, owner or ME, ME, tuple(renewers), *times)
        return self.tokens[hmac]

    def renew_delegation_token(self, hmac: bytes, period_ms: int) -> int:
        key = base64.b64encode(hmac).decode()
        if key not in self.tokens:
            raise BrokerError(NOT_FOUND)
        expires_ms = min(BEGAN_MS + period_ms, self.tokens[key].latest_ms)
        self.tokens[key] = self.tokens[key]._replace(expires_ms=expires_ms)
        return expires_ms

    def expire_delegation_token(self, hmac: bytes, period_ms: int) -> int:
        return self.renew_delegation_token(hmac, max(0, period_ms))

    def describe_delegation_tokens(self, owners: Collection[str] | None = None) -> tuple[DelegationToken, ...]:
        return tuple(sorted(token for token in self.tokens.values() if owners is None or token.owner in owners))
