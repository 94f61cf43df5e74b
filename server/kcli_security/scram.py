"""SCRAM, for clients and servers: both prove that they know a password, of which the server has only a salted hash.

Source: RFC 5802 and 7677; KIP-84, KIP-48 (delegation tokens).
"""

import base64
import hashlib
import hmac
import threading
from collections.abc import Callable, Generator
from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

from kcli_security.security_error import SecurityError

MECHANISMS = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
NUMBERS = {"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}  # in records and requests
# The range that Kafka accepts for a new password.
MIN_ITERATIONS = 4096
MAX_ITERATIONS = 16_384

MAX_CLIENT_ITERATIONS = 1_000_000  # a client rejects more, to limit its work

Conversation = Generator[bytes, bytes]

_deriving = threading.Lock()  # simultaneous logins wait for the first derivation instead of repeating it


class Credential(NamedTuple):
    """The SCRAM credential that a server stores in place of a password."""

    salt: bytes
    stored_key: bytes
    server_key: bytes
    iterations: int


OTHER_IDENTITY = "Authentication failed: Client requested an authorization id that is different from username"


class AuthenticationFailed(Exception):
    """SASL authentication failed because a message is invalid or the password is wrong.

    The exception's message is for the log, and `client_message` is for the client. If `client_message` is None, the
    client gets the message for a wrong password.
    """

    def __init__(self, why: str, client_message: str | None = None) -> None:
        super().__init__(why)
        self.client_message = client_message


def credential(algorithm: str, salt: bytes, salted: bytes, iterations: int) -> Credential:
    """Derive the SCRAM credential of a password.

    `salted` is the result of PBKDF2, which the client that sets the password computes.
    """
    stored = hashlib.new(algorithm, _mac(algorithm, salted, b"Client Key")).digest()
    return Credential(salt, stored, _mac(algorithm, salted, b"Server Key"), iterations)


def client(algorithm: str, user: str, password: str, nonce: Callable[[], str], *, token: bool = False) -> Conversation:
    """Run the client side of a SCRAM exchange, without channel binding.

    Raises SecurityError if the server cannot prove that it knows the password.

    token  whether user and password are the id and the HMAC of a delegation token
    """
    client_nonce = nonce()
    first = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={client_nonce}{',tokenauth=true' if token else ''}"
    server_first = yield f"n,,{first}".encode()
    full_nonce, salt, iterations = _parse_server_first(server_first, client_nonce)
    with _deriving:
        salted = _salted_password(algorithm, password, salt, iterations)
    without_proof = f"c=biws,r={full_nonce}"
    signed = f"{first},".encode() + server_first + f",{without_proof}".encode()
    client_key = _mac(algorithm, salted, b"Client Key")
    signature = _mac(algorithm, hashlib.new(algorithm, client_key).digest(), signed)
    proof = _xor(client_key, signature)
    server_final = yield f"{without_proof},p={base64.b64encode(proof).decode()}".encode()
    expected = b"v=" + base64.b64encode(_mac(algorithm, _mac(algorithm, salted, b"Server Key"), signed))
    if not hmac.compare_digest(server_final, expected):
        raise SecurityError("The broker could not prove that it knows the password, so it is not trusted")


@lru_cache(maxsize=16)
def _salted_password(algorithm: str, password: str, salt: bytes, iterations: int) -> bytes:
    """This is slow by design, and all brokers of a cluster send the same salt for a user."""
    return hashlib.pbkdf2_hmac(algorithm, password.encode(), salt, iterations)


def _parse_server_first(message: bytes, client_nonce: str) -> tuple[str, bytes, int]:
    """The nonce, salt and number of iterations in the server's first message. Raises SecurityError."""
    try:
        parts = _attributes(message.decode())
        nonce = parts["r"]
        salt = base64.b64decode(parts["s"], validate=True)
        iterations = parts["i"]
    except (ValueError, KeyError) as error:  # UnicodeDecodeError and binascii.Error are ValueErrors
        raise SecurityError("The broker's SCRAM response is invalid") from error
    if not nonce.startswith(client_nonce) or nonce == client_nonce:
        raise SecurityError("The broker's SCRAM response belongs to another authentication exchange")
    if not (
        iterations.isdecimal() and len(iterations) < 10 and MIN_ITERATIONS <= int(iterations) <= MAX_CLIENT_ITERATIONS
    ):
        raise SecurityError(f"The broker's SCRAM response requires {iterations[:32]} iterations")
    return nonce, salt, int(iterations)


@dataclass(frozen=True, slots=True)
class Challenge:
    """The server's state in a SCRAM exchange, between the client's first and final messages.

    server_first  the response to the first message
    token         whether `user` is the id of a delegation token
    """

    user: str
    token: bool
    server_first: bytes
    credential: Credential
    _algorithm: str
    _header: str  # of the client's first message, which the second one repeats
    _client_nonce: str
    _nonce: str  # the client's and the server's
    _signed: str

    def verify(self, message: bytes) -> bytes:
        """Check the client's second message, and return the final response. Raises AuthenticationFailed."""
        without_proof, _, proof = _text(message).rpartition(",p=")
        parts = _attributes(without_proof)
        signed = f"{self._signed},{without_proof}".encode()
        signature = _mac(self._algorithm, self.credential.stored_key, signed)
        try:
            claimed = base64.b64decode(proof, validate=True)
        except ValueError:
            claimed = b""
        client_key = _xor(claimed, signature) if len(claimed) == len(signature) else b""
        if not hmac.compare_digest(hashlib.new(self._algorithm, client_key).digest(), self.credential.stored_key):
            raise AuthenticationFailed(f"wrong username or password for {self.user!r}")
        if parts.get("r") == self._client_nonce + self._nonce:
            raise AuthenticationFailed(
                f"the password of {self.user!r} is correct, but the client repeats its nonce, as librdkafka before "
                "2.6.1 does: upgrade the client"
            )
        header = base64.b64encode(self._header.encode()).decode()
        if parts.get("c") != header or parts.get("r") != self._nonce:
            raise AuthenticationFailed(
                f"the password of {self.user!r} is correct, but the final message belongs to another authentication "
                "exchange"
            )
        return b"v=" + base64.b64encode(_mac(self._algorithm, self.credential.server_key, signed))


def challenge(algorithm: str, message: bytes, find: Callable[[str, bool], Credential], nonce: str) -> Challenge:
    """Parse a client's first SCRAM message, and return the server's challenge. Raises AuthenticationFailed.

    find  looks up a credential by (name, is_delegation_token). For an unknown name it returns a credential that no
          password matches, so that clients cannot find out which names exist
    """
    flag, authzid, first = [*_text(message).split(",", 2), "", ""][:3]
    parts = _attributes(first)
    if flag != "n" or not parts.get("n") or not parts.get("r") or "m" in parts:
        raise AuthenticationFailed("its first message is not SCRAM without channel binding")
    if authzid not in ("", f"a={parts['n']}"):
        raise AuthenticationFailed("its authorization id differs from its username", OTHER_IDENTITY)
    user = parts["n"].replace("=2C", ",").replace("=3D", "=")
    token = parts.get("tokenauth") == "true"
    credential = find(user, token)
    full_nonce = parts["r"] + nonce
    server_first = f"r={full_nonce},s={base64.b64encode(credential.salt).decode()},i={credential.iterations}"
    header = f"{flag},{authzid},"
    signed = f"{first},{server_first}"
    return Challenge(
        user=user,
        token=token,
        server_first=server_first.encode(),
        credential=credential,
        _algorithm=algorithm,
        _header=header,
        _client_nonce=parts["r"],
        _nonce=full_nonce,
        _signed=signed,
    )


def _mac(algorithm: str, key: bytes, text: bytes) -> bytes:
    return hmac.digest(key, text, algorithm)


def _xor(first: bytes, second: bytes) -> bytes:
    return bytes(a ^ b for a, b in zip(first, second, strict=True))


def _attributes(text: str) -> dict[str, str]:
    return dict(part.split("=", 1) for part in text.split(",") if "=" in part)


def _text(message: bytes) -> str:
    try:
        return message.decode()
    except UnicodeDecodeError:
        raise AuthenticationFailed("its message is not UTF-8") from None
