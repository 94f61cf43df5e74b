"""Creating, renewing, expiring and removing delegation tokens.

Source: KIP-48, KIP-373 (tokens for others), KIP-900; DelegationTokenControlManager of Apache Kafka.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

from kcli_protocol.errors import ErrorCode, Rejected
from kcli_protocol.messages.create_delegation_token import CreatableRenewers, CreateDelegationTokenResponse
from kcli_server.metadata.controller.controller_result import ControllerResult
from kcli_server.metadata.delegation_token_hmac import find_token, is_owner_or_renewer, token_hmac
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import DelegationTokenRecord, RemoveDelegationTokenRecord
from kcli_server.model.features import TOKENS_SINCE

USER = "User"
MAX_REMOVED = 10_000  # in one decision


class TokenLifetimes(NamedTuple):
    """The configs of delegation tokens. `secret` is delegation.token.secret.key; without it, tokens are disabled."""

    secret: str | None
    max_lifetime_ms: int
    expiry_ms: int

    def key(self) -> str:
        """The secret with which tokens are signed. Raises Rejected(DELEGATION_TOKEN_AUTH_DISABLED)."""
        if self.secret is None:
            raise Rejected(ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED)
        return self.secret


def create_token(
    image: Image,
    lifetimes: TokenLifetimes,
    requester: str,
    owner: str,
    renewers: Sequence[CreatableRenewers],
    max_lifetime_ms: int,
    now_ms: int,
    new_id: Callable[[], str],
) -> ControllerResult[CreateDelegationTokenResponse]:
    """Issue a delegation token. A `max_lifetime_ms` of 0 or less selects the maximum lifetime. Raises Rejected."""
    secret = lifetimes.key()
    if image.metadata_version < TOKENS_SINCE:
        raise Rejected(ErrorCode.UNSUPPORTED_VERSION)
    if any(renewer.principal_type != USER for renewer in renewers):
        raise Rejected(ErrorCode.INVALID_PRINCIPAL_TYPE)
    if max_lifetime_ms <= 0:
        max_lifetime_ms = lifetimes.max_lifetime_ms
    max_timestamp_ms = now_ms + min(lifetimes.max_lifetime_ms, max_lifetime_ms)
    expiry_ms = min(max_timestamp_ms, now_ms + lifetimes.expiry_ms)
    renewer_names = tuple(f"{renewer.principal_type}:{renewer.principal_name}" for renewer in renewers)
    record = DelegationTokenRecord(
        owner,
        requester,
        renewers=renewer_names,
        issue_timestamp=now_ms,
        max_timestamp=max_timestamp_ms,
        expiration_timestamp=expiry_ms,
        token_id=new_id(),
    )
    owner_type, _, owner_name = owner.partition(":")
    requester_type, _, requester_name = requester.partition(":")
    response = CreateDelegationTokenResponse(
        error_code=ErrorCode.NONE,
        principal_type=owner_type,
        principal_name=owner_name,
        token_requester_principal_type=requester_type,
        token_requester_principal_name=requester_name,
        issue_timestamp_ms=now_ms,
        expiry_timestamp_ms=expiry_ms,
        max_timestamp_ms=max_timestamp_ms,
        token_id=record.token_id,
        hmac=token_hmac(secret, record.token_id),
    )
    return ControllerResult((record,), response)


def renew_token(
    image: Image, lifetimes: TokenLifetimes, principal: str, hmac: bytes, period_ms: int, now_ms: int
) -> ControllerResult[int]:
    """Renew a token, and return its new expiry time.

    A period of 0 or less selects the maximum period. Raises Rejected.
    """
    record = _require_token(image, lifetimes, principal, hmac)
    _check_not_expired(record, now_ms)
    period_ms = min(lifetimes.expiry_ms, period_ms) if period_ms > 0 else lifetimes.expiry_ms
    return _set_expiry(record, now_ms + period_ms)


def expire_token(
    image: Image, lifetimes: TokenLifetimes, principal: str, hmac: bytes, period_ms: int, now_ms: int
) -> ControllerResult[int]:
    """Set and return a token's new expiry time.

    With a period below 0, the token is removed at once, even if it had expired.

    Raises Rejected.
    """
    record = _require_token(image, lifetimes, principal, hmac)
    if period_ms < 0:
        return ControllerResult((RemoveDelegationTokenRecord(record.token_id),), now_ms)
    _check_not_expired(record, now_ms)
    return _set_expiry(record, now_ms + period_ms)


def remove_expired_tokens(image: Image, now_ms: int) -> ControllerResult[bool]:
    """Remove up to MAX_REMOVED expired delegation tokens. The response is True if any expired, as more may remain."""
    expired = [token.token_id for token in image.tokens.values() if token.expiration_timestamp < now_ms][:MAX_REMOVED]
    return ControllerResult(tuple(map(RemoveDelegationTokenRecord, expired)), bool(expired))


def _require_token(image: Image, lifetimes: TokenLifetimes, principal: str, hmac: bytes) -> DelegationTokenRecord:
    """The token with this HMAC, which the principal must own or be allowed to renew.

    Raises Rejected: DELEGATION_TOKEN_NOT_FOUND, DELEGATION_TOKEN_OWNER_MISMATCH.
    """
    record = find_token(image, lifetimes.key(), hmac)
    if record is None:
        raise Rejected(ErrorCode.DELEGATION_TOKEN_NOT_FOUND)
    if not is_owner_or_renewer(record, principal):
        raise Rejected(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH)
    return record


def _check_not_expired(record: DelegationTokenRecord, now_ms: int) -> None:
    """Check that a token is still valid. Raises Rejected(DELEGATION_TOKEN_EXPIRED)."""
    if min(record.max_timestamp, record.expiration_timestamp) < now_ms:
        raise Rejected(ErrorCode.DELEGATION_TOKEN_EXPIRED)


def _set_expiry(record: DelegationTokenRecord, expiry_ms: int) -> ControllerResult[int]:
    expiry_ms = min(record.max_timestamp, expiry_ms)
    return ControllerResult((replace(record, expiration_timestamp=expiry_ms),), expiry_ms)
