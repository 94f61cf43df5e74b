"""The server side of the SASL mechanisms: each responds to a client's messages until it has authenticated.

There is one object for each authentication. `kcli_server.authentication` receives the messages and sends the responses.
"""

import asyncio
import hashlib
import hmac
from collections.abc import Awaitable, Callable, Mapping
from functools import partial
from typing import NamedTuple, Protocol

from kcli_security import kerberos, oauthbearer, scram
from kcli_security.scram import AuthenticationFailed
from kcli_security.security_error import SecurityError
from kcli_server.security import bearer_tokens
from kcli_server.security.kerberos_names import KerberosNames

INVALID_CREDENTIALS = "Authentication failed during authentication due to invalid credentials with SASL mechanism {}"
INVALID_PASSWORD = "Authentication failed: Invalid username or password"


class AuthenticatedUser(NamedTuple):
    """The result of a successful authentication.

    last_message  the mechanism's last message
    expires_ms    when the credentials expire, by the wall clock; 0: never
    by_token      whether the client used a delegation token
    """

    name: str
    last_message: bytes = b""
    expires_ms: int = 0
    by_token: bool = False


Reply = bytes | AuthenticatedUser  # the next message to the client, or the end of the authentication


class Mechanism(Protocol):
    """The server side of a SASL exchange. `rejection` is the error message for a client that fails to authenticate."""

    rejection: str

    def respond(self, message: bytes) -> Reply | Awaitable[Reply]:
        """Process the client's next SASL message, and return the server's reply. Raises AuthenticationFailed."""
        ...


class Plain:
    """The server side of SASL/PLAIN (RFC 4616). `accounts` maps user names to passwords."""

    rejection = INVALID_PASSWORD

    def __init__(self, accounts: Mapping[str, str]) -> None:
        self._accounts = accounts

    def respond(self, message: bytes) -> Reply:
        parts = message.split(b"\0")
        if len(parts) != 3:
            raise AuthenticationFailed("its message does not consist of a username and a password")
        identity, user, password = parts
        for name, value in (("username", user), ("password", password)):
            if not value:  # even if the account has an empty password
                raise AuthenticationFailed(f"its message has no {name}", f"Authentication failed: {name} not specified")
        expected = self._accounts.get(user.decode(errors="replace"))
        # Digests have the same length for all passwords, so that the time of comparing them reveals nothing.
        digest = hashlib.sha256((expected or "").encode()).digest()
        is_equal = hmac.compare_digest(hashlib.sha256(password).digest(), digest)
        if expected is None or not is_equal:
            raise AuthenticationFailed(f"wrong username or password for {user.decode(errors='replace')[:64]!r}")
        if identity not in (b"", user):
            raise AuthenticationFailed("its authorization id differs from its username", scram.OTHER_IDENTITY)
        return AuthenticatedUser(user.decode())


class Passwords(Protocol):
    """Looks up the cluster's SCRAM credentials for users and delegation tokens."""

    def credential(self, mechanism: str, name: str, token: bool) -> scram.Credential:
        """Return the SCRAM credential of a user or token. Unknown names get a fake one: see `scram.challenge`."""
        ...

    async def reject_empty_password(self, mechanism: str, credential: scram.Credential) -> None:
        """Raise AuthenticationFailed if this is the credential of an empty password."""
        ...

    def authenticated_user(self, name: str, token: bool) -> AuthenticatedUser:
        """Return the user for an authenticated name. Raises AuthenticationFailed if the password is no longer valid."""
        ...


class Scram:
    def __init__(self, mechanism: str, passwords: Passwords, nonce: str) -> None:
        self.rejection = INVALID_CREDENTIALS.format(mechanism)
        self._mechanism = mechanism
        self._passwords = passwords
        self._nonce = nonce
        self._challenge: scram.Challenge | None = None

    def respond(self, message: bytes) -> Reply | Awaitable[Reply]:
        if self._challenge is None:
            find = partial(self._passwords.credential, self._mechanism)
            self._challenge = scram.challenge(scram.MECHANISMS[self._mechanism], message, find, self._nonce)
            return self._challenge.server_first
        return self._finish(self._challenge, self._challenge.verify(message))

    async def _finish(self, challenge: scram.Challenge, server_final: bytes) -> AuthenticatedUser:
        if not challenge.token:
            await self._passwords.reject_empty_password(self._mechanism, challenge.credential)
        return self._passwords.authenticated_user(challenge.user, challenge.token)._replace(last_message=server_final)


class KerberosAccess(NamedTuple):
    """How a listener checks Kerberos tickets: the key of its principal, and the rules for names of clients."""

    key_file: str
    principal: str
    names: KerberosNames


class Gssapi:
    rejection = INVALID_CREDENTIALS.format(kerberos.MECHANISM)

    def __init__(self, tickets: KerberosAccess) -> None:
        self._tickets = tickets
        self._server = kerberos.Server(tickets.key_file, tickets.principal)

    async def respond(self, message: bytes) -> Reply:
        # In a thread, as the library writes each ticket to a file, to detect tickets that are used twice.
        loop = asyncio.get_running_loop()
        response, principal = await loop.run_in_executor(None, self._server.respond, message)
        if principal is None:
            return response
        name = self._tickets.names.user_name(principal)
        if name is None:
            raise AuthenticationFailed(f"sasl.kerberos.principal.to.local.rules has no name for {principal}")
        return AuthenticatedUser(name, response)


class Bearer:
    """The server side of SASL/OAUTHBEARER.

    A rejection has two steps: the client gets the reason, sends an empty message, and then gets the error.
    """

    rejection = INVALID_CREDENTIALS.format(oauthbearer.MECHANISM)

    def __init__(self, tokens: bearer_tokens.TokenValidator, timestamp_ms: Callable[[], int]) -> None:
        self._tokens = tokens
        self._timestamp_ms = timestamp_ms
        self._rejection_reason = ""

    async def respond(self, message: bytes) -> Reply:
        if self._rejection_reason:
            raise AuthenticationFailed(self._rejection_reason)
        credentials = oauthbearer.parse_credentials(message)
        try:
            owner = await self._tokens.owner(credentials.token, self._timestamp_ms() / 1000)
        except (bearer_tokens.TokenRejected, SecurityError) as error:
            rejection = (
                error if isinstance(error, bearer_tokens.TokenRejected) else bearer_tokens.TokenRejected(str(error))
            )
            self._rejection_reason = f"its token is rejected: {rejection}"
            self.rejection = rejection.client_message
            return self.rejection.encode()
        if credentials.identity not in ("", owner.name):
            raise AuthenticationFailed(
                f"the token of {owner.name!r} is not for {credentials.identity!r}",
                f"Authentication failed: Client requested an authorization id ({credentials.identity}) that is "
                f"different from the token's principal name ({owner.name})",
            )
        return AuthenticatedUser(owner.name, expires_ms=int(owner.expires_s * 1000))
