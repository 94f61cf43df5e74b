"""Delegation tokens: temporary credentials for a client or for another user. Source: KIP-48, KIP-373."""

from typing import NamedTuple


class DelegationToken(NamedTuple):
    """A delegation token.

    hmac       the secret in base64, used as the SCRAM password
    latest_ms  the time beyond which the token cannot be renewed
    """

    id: str
    hmac: str
    owner: str
    requester: str
    renewers: tuple[str, ...]
    issued_ms: int
    expires_ms: int
    latest_ms: int
