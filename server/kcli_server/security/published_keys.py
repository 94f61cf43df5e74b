"""The key set of an authorization server, from its address or a file. It is refreshed when necessary.

It is refreshed when it is too old, and when a token refers to a key that it does not have. All tokens that wait share
one request. If the request fails, the old keys stay in use.
Source: KIP-768; RefreshingHttpsJwks of Apache Kafka.
"""

import asyncio
import logging
import math
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from urllib.parse import urlsplit
from urllib.request import Request, url2pathname

from kcli_security import http_exchange, tls
from kcli_security.config_values import file_text
from kcli_security.security_error import SecurityError
from kcli_security.web_token import WebToken
from kcli_server.security.key_sets import KeySet

logger = logging.getLogger(__name__)
UNKNOWN_KEY_PAUSE_S = 10.0  # after a refresh, before another one for a token with an unknown key

EXCHANGE_S = 10.0
URL = "sasl.oauthbearer.jwks.endpoint.url"


class KeySetAddress:
    """The location of the JSON Web Key Set that verifies OAuth tokens: an HTTP(S) URL or a file URL."""

    def __init__(self, url: str, trust: Mapping[str, str]) -> None:
        """Validate the key set's URL, and set up TLS for https. Raises SecurityError.

        `trust` has Kafka's ssl.* configs; if it is empty, the system's CA certificates are trusted.
        """
        try:
            parts = urlsplit(url)
        except ValueError:
            parts = urlsplit("")
        if parts.scheme not in ("file", "http", "https"):
            raise SecurityError(
                f"{URL} is not an http, https or file URL: {url}" if url else f"{URL} is not set",
                "It is the URL, or the file, of the keys that sign the tokens.",
            )
        self._url, self.file = url, Path(url2pathname(parts.path)) if parts.scheme == "file" else None
        self._tls = tls.client_context(trust) if parts.scheme == "https" else None

    def read(self) -> KeySet:
        """Read the key set from its URL. Raises SecurityError."""
        try:
            return KeySet(self._text())
        except (OSError, ValueError, http_exchange.RequestFailed) as error:
            raise SecurityError(f"{URL}: no keys at {self._url}: {error}") from error

    def _text(self) -> bytes:
        if self.file is not None:
            return file_text(str(self.file), URL).encode()
        response = http_exchange.send_request(
            Request(self._url, headers={"Accept": "application/json"}), EXCHANGE_S, self._tls
        )
        if response.status != 200:
            raise ValueError(f"HTTP status {response.status}")
        return response.body


class PublishedKeys:
    def __init__(
        self, read: Callable[[], KeySet], refresh_s: float, backoff_s: float, backoff_max_s: float, *, now: bool = False
    ) -> None:
        """Create the cache of a provider's keys.

        read           reads the keys; called in a thread. Raises SecurityError
        refresh_s      the age at which the keys are refreshed
        backoff_s      the pause after the first failure; it doubles with each further one, up to `backoff_max_s`
        now            read the keys in the constructor, and raise SecurityError if that fails
        """
        self._read, self._refresh_s = read, refresh_s
        self._backoff_s, self._backoff_max_s = backoff_s, backoff_max_s
        self._keys = read() if now else None
        self._last_attempt_s = self._last_success_s = time.monotonic() if now else -math.inf
        self._pause_s, self._has_failed = 0.0, False
        self._refreshing: asyncio.Future[None] | None = None

    async def have_signed(self, token: WebToken) -> bool | None:
        """Return whether a published key has signed a token, or None if the token refers to an unknown key.

        Raises SecurityError if the keys have never been read successfully.
        """
        signed, now_s = self._signed(token), time.monotonic()
        is_old, may_read = (
            now_s - self._last_success_s >= self._refresh_s,
            now_s - self._last_attempt_s >= self._pause_s,
        )
        if (signed is None or is_old) and (may_read or self._refreshing is not None):
            if self._refreshing is None:
                self._last_attempt_s, self._refreshing = now_s, asyncio.ensure_future(self._refresh())
            if signed is None or not self._has_failed:  # do not wait for a server that has failed, if old keys will do
                await asyncio.shield(self._refreshing)
                signed = self._signed(token)
        if self._keys is None:
            raise SecurityError("the keys of the authorization server could not be read")
        return signed

    def _signed(self, token: WebToken) -> bool | None:
        return None if self._keys is None else self._keys.has_signed(token)

    async def _refresh(self) -> None:
        try:
            self._keys = await asyncio.get_running_loop().run_in_executor(None, self._read)
            self._last_success_s = time.monotonic()
            self._pause_s, self._has_failed = min(UNKNOWN_KEY_PAUSE_S, self._refresh_s), False
        except SecurityError as error:
            self._pause_s = min(self._pause_s * 2, self._backoff_max_s) if self._has_failed else self._backoff_s
            self._has_failed = True
            logger.warning("%s", error.message)
        finally:
            self._refreshing = None
