"""Validates the tokens that clients send by OAUTHBEARER.

Without a handler class, unsigned tokens are accepted, as in Apache Kafka, for tests. With Kafka's
OAuthBearerValidatorCallbackHandler, a key of the authorization server must have signed them. The rules are those of
BrokerJwtValidator and OAuthBearerUnsecuredValidatorCallbackHandler; tests/support/apache_kafka/token_table.py has their
results. Source: KIP-255, KIP-768; RFC 7519.
"""

import math
from collections.abc import Mapping, Sequence
from typing import Any

from kcli_security import web_token
from kcli_security.security_error import SecurityError
from kcli_security.web_token import WebToken
from kcli_server.security.bearer_tokens import TokenOwner, TokenRejected
from kcli_server.security.published_keys import PublishedKeys

Claims = Mapping[str, Any]
LATEST_S = 2**63 // 1000  # times are sent to clients as 64-bit milliseconds


class UnsecuredTokenValidator:
    """Accepts tokens without a signature."""

    def __init__(self, options: Mapping[str, str]) -> None:
        """Read the options of the listener's JAAS entry. Raises SecurityError."""
        own_options = {name.removeprefix("unsecuredValidator"): text.strip() for name, text in options.items()}
        self._subject = own_options.get("PrincipalClaimName") or "sub"
        self._scope = own_options.get("ScopeClaimName") or "scope"
        self._required = own_options.get("RequiredScope", "").split()
        skew_ms = own_options.get("AllowableClockSkewMs") or "0"
        if not (skew_ms.isdecimal() and len(skew_ms) < 11):
            raise SecurityError(f"unsecuredValidatorAllowableClockSkewMs is not a positive integer: {skew_ms[:64]}")
        self._skew_s = int(skew_ms) / 1000

    async def owner(self, token: str, now_s: float) -> TokenOwner:
        parsed = _read(token)
        if parsed.header.get("alg") != "none" or parsed.signature:
            raise TokenRejected("it is signed, but this listener accepts only unsecured tokens")
        name = parsed.claims.get(self._subject)
        scopes = self._scopes(parsed.claims)
        if not isinstance(name, str) or not name.strip():
            raise TokenRejected(f"its claim {self._subject} has no name")
        issued_s = _date(parsed.claims, "iat")
        expires_s = _date(parsed.claims, "exp")
        if expires_s is None:
            raise TokenRejected("it has no exp")
        if issued_s is not None and issued_s > now_s + self._skew_s:
            raise TokenRejected("its iat is ahead of this node's clock")
        if now_s - self._skew_s >= expires_s or (issued_s is not None and expires_s <= issued_s):
            raise TokenRejected("it has expired")
        if missing := [scope for scope in self._required if scope not in scopes]:
            raise TokenRejected(
                f"it lacks the scope {' '.join(missing)}", "insufficient_scope", f"[{', '.join(self._required)}]"
            )
        return TokenOwner(name, min(expires_s, LATEST_S))

    def _scopes(self, claims: Claims) -> Sequence[str]:
        """The scopes of a token. A string is one scope, even if it contains spaces."""
        scope = claims.get(self._scope)
        if scope is not None and not isinstance(scope, str | list):
            raise TokenRejected(f"its claim {self._scope} is neither a string nor a list")
        return [str(entry).strip() for entry in (scope if isinstance(scope, list) else [scope or ""])]


class SignedTokenValidator:
    """Accepts tokens that a key of the authorization server has signed.

    audience  a token must list one of these. Empty: it must list no audience. None: it may list any
    issuer    the required issuer; None: any
    subject   the claim with the client's name
    scope     the claim with the scopes
    """

    def __init__(
        self,
        keys: PublishedKeys,
        audience: Sequence[str] | None,
        issuer: str | None,
        skew_s: int,
        subject: str,
        scope: str,
    ) -> None:
        self._keys = keys
        self._audience = audience
        self._issuer = issuer
        self._skew_s = skew_s
        self._subject = subject
        self._scope = scope

    async def owner(self, token: str, now_s: float) -> TokenOwner:
        parsed = _read(token)
        if parsed.header.get("crit") is not None:
            raise TokenRejected("its header has critical parameters, which are not supported")
        signed = await self._keys.have_signed(parsed)
        if signed is None:
            raise TokenRejected("the authorization server has no key for it")
        if not signed:
            raise TokenRejected("its signature is wrong")
        claims = parsed.claims
        for claim in ("iss", "jti", "sub"):
            if not isinstance(claims.get(claim), str | None):
                raise TokenRejected(f"its claim {claim} is not a string")
        self._check_audience(claims.get("aud"))
        if self._issuer is not None and claims.get("iss") != self._issuer:
            raise TokenRejected(f"its issuer is {claims.get('iss')!r} instead of {self._issuer!r}")
        expires_s = self._expiry_s(claims, int(now_s))
        self._check_scope(claims.get(self._scope))
        name = claims.get(self._subject)
        if not isinstance(name, str) or not name.strip():
            raise TokenRejected(f"its claim {self._subject} has no name")
        return TokenOwner(name.strip(), expires_s)

    def _check_audience(self, audience: object) -> None:
        """Reject tokens for other audiences. Source: RFC 7519, 4.1.3."""
        if self._audience is None:
            return
        names = audience if isinstance(audience, list) else [audience]
        if audience is None:
            if self._audience:
                raise TokenRejected("it has no audience (aud)")
        elif not all(isinstance(name, str) for name in names) or not set(names) & set(self._audience):
            advice = "" if self._audience else "; sasl.oauthbearer.expected.audience is not set"
            raise TokenRejected(f"it is for {audience!r}{advice}")

    def _expiry_s(self, claims: Claims, now_s: int) -> int:
        """Check that a token is valid now, and return its expiry in whole seconds, as Kafka does.

        Raises TokenRejected.
        """
        issued_s, not_before_s, expires_s = (_date(claims, name) for name in ("iat", "nbf", "exp"))
        if issued_s is None or expires_s is None:
            raise TokenRejected("it lacks iat or exp")
        if expires_s >= LATEST_S or issued_s < 0 or int(expires_s) < int(max(issued_s, not_before_s or 0)):
            raise TokenRejected("its times contradict one another")
        if now_s - self._skew_s >= int(expires_s):
            raise TokenRejected("it has expired")
        if now_s + self._skew_s < int(not_before_s or 0):
            raise TokenRejected("it is not valid yet")
        return int(expires_s)

    def _check_scope(self, scope: object) -> None:
        """Raise TokenRejected if the optional scope claim has empty, duplicate or non-string entries."""
        scopes = scope if isinstance(scope, list) else [scope] if isinstance(scope, str) else []
        texts = {entry.strip() for entry in scopes if isinstance(entry, str)}
        if "" in texts or len(texts) < len(scopes):
            raise TokenRejected(f"its claim {self._scope} is malformed")


def _read(token: str) -> WebToken:
    try:
        return web_token.read(token)
    except ValueError as error:
        raise TokenRejected(f"it is not a JSON Web Token: {error}") from None


def _date(claims: Claims, name: str) -> float | None:
    """Return a time claim in seconds, or None if it is missing. Raises TokenRejected if it is not a number."""
    value = claims.get(name)
    if value is None:
        return None
    if isinstance(value, bool) or not isinstance(value, int | float):
        raise TokenRejected(f"its claim {name} is not a number")
    return math.copysign(LATEST_S, value) if abs(value) > LATEST_S else value
