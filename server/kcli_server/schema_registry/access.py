"""RegistryAccess: who may use the registry. It is protected like one of the broker's listeners.

It has that listener's certificate. Users of SCRAM and PLAIN send their password by HTTP's Basic scheme, and users of
OAUTHBEARER their token; without SASL, a client's certificate identifies it. An authorizer decides by the ACLs of the
topic `_schemas`: the registry allows what the client could do there itself.
"""

import asyncio
import base64
import hashlib
import hmac
import ipaddress
import logging
from contextlib import suppress
from functools import partial

from kcli_protocol.acls import Operation, Resource
from kcli_security import scram
from kcli_security.scram import AuthenticationFailed
from kcli_security.security_error import SecurityError
from kcli_server.background.jobs import run_in_thread
from kcli_server.broker.broker import Broker
from kcli_server.model.client_addresses import java_address
from kcli_server.model.configs.validators import host_and_port
from kcli_server.net.http_server import HttpRequest
from kcli_server.ports import Tls
from kcli_server.schema_registry.core.errors import Code, RegistryError
from kcli_server.schema_registry.schemas_topic import TOPIC
from kcli_server.scram_credentials import ScramCredentials
from kcli_server.security import bearer_tokens, certificate_names
from kcli_server.security.listener_access import ListenerAccess
from kcli_server.security.sasl_mechanisms import Plain

logger = logging.getLogger(__name__)

CONFIG = "schema.registry.security.listener.name"
ANONYMOUS = "ANONYMOUS"
PASSWORD_QUEUE = "logins"  # the queue of the thread that hashes passwords
MAX_CACHED_PASSWORDS = 1_000
# Names in these domains cannot be registered. Container engines call the machine host.docker.internal, for example.
_LOCAL_DOMAINS = (".localhost", ".internal")
_MECHANISMS = (*scram.MECHANISMS, "PLAIN", "OAUTHBEARER")


class RegistryAccess:
    """Decides who a client of the registry is, and what it may do.

    Raises SecurityError if the protecting listener does not exist, or has no mechanism that works over HTTP.
    """

    def __init__(self, broker: Broker) -> None:
        self._broker = broker
        self._listener = _protecting_listener(broker)
        context = None if self._listener is None else broker.listener_security.context(self._listener.listener)
        self.tls = None if context is None else Tls(context, partial(logger.info, "schema registry: %s"))
        # Hashing a password takes milliseconds, so each credential that matched is cached with a quick hash of its
        # password.
        self._verified_passwords: dict[scram.Credential, bytes] = {}

    def check_host(self, request: HttpRequest) -> None:
        """Reject a foreign Host header if only the loopback address protects the registry. Raises RegistryError.

        A web page could otherwise reach the registry by pointing its own host name to this machine (DNS rebinding).
        """
        config = self._broker.config
        own_host, _ = host_and_port(config.word("schema.registry.listener")) or ("", 0)
        if self._listener is not None or not _is_loopback(own_host):
            return
        host = _requested_host(request)
        advertised_hosts = (listener.host.lower() for listener in config.advertised_listeners)
        if not (host in ("", "localhost", *advertised_hosts) or host.endswith(_LOCAL_DOMAINS) or _ip_address(host)):
            message = f"{host} is not an address of this registry, which has no authentication. Use localhost"
            raise RegistryError(Code.FORBIDDEN, message)

    async def principal(self, request: HttpRequest) -> str:
        """Authenticate a request, and return its principal. Raises RegistryError if authentication fails."""
        listener = self._listener
        if listener is None:
            return f"User:{ANONYMOUS}"
        try:
            return f"User:{await self._user(listener, request)}"
        except AuthenticationFailed as error:
            if "authorization" in request.headers:  # some clients send credentials only after a first rejection
                logger.info("schema registry: authentication of %s failed: %s", request.host, error)
                await asyncio.sleep(listener.failure_delay_ms / 1000)
            raise RegistryError(Code.UNAUTHORIZED, "Unauthorized") from error

    def require(self, operation: Operation, principal: str, host: str) -> None:
        """Check that the ACLs of `_schemas` allow the operation. Raises RegistryError."""
        authorizer = self._broker.authorizer
        if authorizer is None or authorizer.authorizer().allows(
            principal, java_address(host), operation, Resource.TOPIC, TOPIC
        ):
            return
        message = f"{principal} lacks the permission {operation.name.title()} on the topic {TOPIC}"
        logger.info("schema registry: %s", message)
        raise RegistryError(Code.FORBIDDEN, message)

    async def _user(self, listener: ListenerAccess, request: HttpRequest) -> str:
        if not listener.mechanisms:
            return ANONYMOUS if request.certificate is None else _certified_user(listener, request.certificate)
        scheme, _, credentials = request.headers.get("authorization", "").partition(" ")
        if scheme.lower() == "basic":
            return await self._password_user(listener, credentials)
        if scheme.lower() != "bearer" or listener.tokens is None:
            raise AuthenticationFailed("it has sent neither a password nor a token that the listener accepts")
        try:
            return (await listener.tokens.owner(credentials.strip(), self._broker.clock.timestamp_ms() / 1000)).name
        except (bearer_tokens.TokenRejected, SecurityError) as error:
            raise AuthenticationFailed(f"its token is rejected: {error}") from error

    async def _password_user(self, listener: ListenerAccess, credentials: str) -> str:
        try:
            user, _, password = base64.b64decode(credentials).decode().partition(":")
        except ValueError as error:
            raise AuthenticationFailed("its username and password are not base64-encoded UTF-8") from error
        for mechanism in scram.MECHANISMS:
            if mechanism in listener.mechanisms and await self._matches(mechanism, user, password.encode()):
                return user
        Plain(listener.accounts).respond(f"\0{user}\0{password}".encode())
        return user

    async def _matches(self, mechanism: str, user: str, password: bytes) -> bool:
        """Return whether a password matches a user's SCRAM credential.

        Raises AuthenticationFailed if the password is empty.

        An unknown user takes as long as a wrong password.
        """
        credentials = ScramCredentials(self._broker)
        credential = credentials.credential(mechanism, user, token=False)
        quick_hash = hmac.digest(credential.salt, password, "sha256")
        algorithm = scram.MECHANISMS[mechanism]
        if hmac.compare_digest(self._verified_passwords.get(credential, b""), quick_hash):
            return True
        salting = partial(hashlib.pbkdf2_hmac, algorithm, password, credential.salt, credential.iterations)
        salted = await run_in_thread(self._broker.logs.workers, PASSWORD_QUEUE, salting)
        computed = scram.credential(algorithm, credential.salt, salted, credential.iterations)
        if not hmac.compare_digest(computed.stored_key, credential.stored_key):
            return False
        await credentials.reject_empty_password(mechanism, credential)
        if len(self._verified_passwords) >= MAX_CACHED_PASSWORDS:
            self._verified_passwords.clear()
        self._verified_passwords[credential] = quick_hash
        return True


def _requested_host(request: HttpRequest) -> str:
    address = request.headers.get("host", "").lower()
    host = address.rpartition(":")[0] if ":" in address and not address.endswith("]") else address
    return host.strip("[]").removesuffix(".")


def _ip_address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    with suppress(ValueError):
        return ipaddress.ip_address(host)
    return None


def _is_loopback(host: str) -> bool:
    address = _ip_address(host)
    return host.lower() == "localhost" if address is None else address.is_loopback


def _certified_user(listener: ListenerAccess, certificate: bytes) -> str:
    name = certificate_names.name(certificate)
    user = listener.rules.principal(name)
    if user is None:
        raise AuthenticationFailed(f"no rule of ssl.principal.mapping.rules matches {name}")
    return user


def _protecting_listener(broker: Broker) -> ListenerAccess | None:
    """Return the listener whose security protects the registry, or None if it is a PLAINTEXT listener."""
    config = broker.config
    security = broker.listener_security
    names = [listener.name for listener in config.listeners if listener.name not in config.controller_listener_names]
    if chosen_name := config.word(CONFIG).upper():
        if chosen_name not in names:
            raise SecurityError(
                f"{CONFIG}={chosen_name}: the broker has no such listener", f"It has {', '.join(names)}."
            )
        names = [chosen_name]
    listener = next(filter(None, map(security.access, names)), None)
    if listener is not None and listener.mechanisms and listener.mechanisms.keys().isdisjoint(_MECHANISMS):
        raise SecurityError(
            f"No client could authenticate to the schema registry: listener {listener.listener} has none of "
            f"{', '.join(_MECHANISMS)}",
            f"Specify another listener in {CONFIG}.",
        )
    return listener
