"""Requests bearer tokens from an authorization server.

A failed request is retried for a while, as in Apache Kafka, unless a retry cannot change the error.
Source: RFC 6749 (client credentials, errors), RFC 7523 (assertions), KIP-768; HttpJwtRetriever of Apache Kafka.
"""

import base64
import math
import time
from collections.abc import Mapping
from typing import Any, NamedTuple
from urllib.parse import urlencode, urlsplit
from urllib.request import Request

from kcli_security import http_exchange, tls, web_token
from kcli_security.security_error import ProviderUnavailable, SecurityError

TIMEOUT_S = 10.0
FINAL = frozenset((*range(400, 408), *range(409, 416), 501, 505))  # HTTP statuses that are not retried
GOOD = (200, 201)


class Token(NamedTuple):
    """An access token, and when it expires by the wall clock, if that is known."""

    text: str
    ends_s: float | None = None


class TokenEndpoint(NamedTuple):
    """An OAuth token endpoint, with the TLS and retry configs for requests to it.

    trust           TLS configs with Kafka's names; empty: trust the system's certificates
    backoff_ms      the delay before the first retry; it doubles with each retry
    backoff_max_ms  no request starts later than this after the first one
    timeout_s       for one request with its complete response
    """

    url: str
    trust: Mapping[str, str]
    backoff_ms: int = 100
    backoff_max_ms: int = 10_000
    timeout_s: float = TIMEOUT_S

    def token(self, form: Mapping[str, str], basic: tuple[str, str] | None = None) -> Token:
        """Request a token. `basic` has the client's id and secret. Raises SecurityError."""
        if scheme(self.url) not in ("http", "https"):
            raise SecurityError(f"The URL of the token endpoint is neither http nor https: {self.url}")
        headers = {"Accept": "application/json", "Content-Type": "application/x-www-form-urlencoded"}
        if basic is not None:
            headers["Authorization"] = "Basic " + base64.b64encode(":".join(basic).encode()).decode()
        return self._parsed(self._body(Request(self.url, urlencode(form).encode(), headers)))

    def _body(self, request: Request) -> bytes:
        context = tls.client_context(self.trust) if scheme(self.url) == "https" else None
        last_s = time.monotonic() + self.backoff_max_ms / 1000
        pause_s = self.backoff_ms / 1000
        while True:
            try:
                response = http_exchange.send_request(request, self.timeout_s, context)
            except http_exchange.RequestFailed as error:
                problem = f"cannot be reached: {error}"
                advice = "Check its URL, and ssl.truststore.* in sasl.jaas.config."
            else:
                if response.status in GOOD:
                    return response.body
                problem = f"returned a server error: {_reason(response)}"
                advice = "Try again later, or contact its administrators."
                if response.status in FINAL:
                    raise self._error(
                        f"rejected the request: {_reason(response)}", "Check the client id, its secret and the scope."
                    )
            if time.monotonic() + pause_s > last_s:
                raise ProviderUnavailable(f"The token endpoint {self.url} {problem}", advice)
            time.sleep(pause_s)
            pause_s *= 2

    def _parsed(self, body: bytes) -> Token:
        try:
            document = web_token.json_object(body)
        except ValueError:
            document = {}
        texts = [document.get(name) for name in ("access_token", "id_token")]
        text = next((text.strip() for text in texts if isinstance(text, str) and text.strip()), None)
        if text is None:
            raise self._error("returned no token", "Check that this is the URL of the token endpoint.")
        seconds = _seconds(document.get("expires_in"))
        return parse_token(text) if seconds is None else Token(text, time.time_ns() / 1e9 + seconds)

    def _error(self, what: str, advice: str) -> SecurityError:
        return SecurityError(f"The token endpoint {self.url} {what}", advice)


def scheme(url: str) -> str:
    """The scheme of a URL; empty if the text is not a URL."""
    try:
        return urlsplit(url).scheme
    except ValueError:
        return ""


def _reason(response: http_exchange.Response) -> str:
    """The error in a response, as in RFC 6749, 5.2, or its HTTP status."""
    try:
        document = web_token.json_object(response.body)
    except ValueError:
        document = {}
    words = [str(document[name]) for name in ("error", "error_description") if document.get(name)]
    return ": ".join(words) or f"HTTP status {response.status}"


def _seconds(value: Any) -> float | None:
    """The value of `expires_in`, which some servers send as text; None if it is invalid."""
    try:
        seconds = float(value)
    except TypeError, ValueError, OverflowError:
        return None
    return seconds if math.isfinite(seconds) and seconds >= 0 else None


def parse_token(text: str) -> Token:
    """A token, with the expiry time that it contains if it is a JWT."""
    text = text.strip()
    try:
        return Token(text, _seconds(web_token.read(text).claims.get("exp")))
    except ValueError:
        return Token(text)
