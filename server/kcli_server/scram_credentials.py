"""The SCRAM credentials of users and of delegation tokens, from the metadata.

Source: KIP-48, KIP-84, KIP-900.
"""

import hashlib
import hmac
from functools import lru_cache, partial
from string import ascii_lowercase, digits

from kcli_security import scram
from kcli_server.background.jobs import run_in_thread
from kcli_server.broker.broker import Broker
from kcli_server.broker.requests import delegation_tokens as tokens
from kcli_server.metadata import delegation_token_hmac
from kcli_server.metadata.metadata_records import UserScramCredentialRecord
from kcli_server.security.sasl_mechanisms import AuthenticatedUser

SALTS = (digits + ascii_lowercase).encode()
PLACEHOLDER_CREDENTIAL = UserScramCredentialRecord(salt=bytes(20), iterations=scram.MIN_ITERATIONS)
QUEUE = "passwords"
MAX_REMEMBERED_CREDENTIALS = 10_000


class ScramCredentials:
    def __init__(self, broker: Broker) -> None:
        self._broker = broker

    def credential(self, mechanism: str, name: str, token: bool) -> scram.Credential:
        """The salted password of a user or token.

        For an unknown name it returns a fake credential, with a stable salt, that looks like those of real users, so
        that clients cannot find out which names exist.
        """
        image = self._broker.image
        secret = tokens.secret(self._broker)
        if token and secret is not None and name in image.tokens:
            return delegation_token_hmac.scram_credential(secret, name, mechanism)
        record = None if token else image.scram.get((scram.NUMBERS[mechanism], name))
        if record is not None:
            return scram.Credential(record.salt, record.stored_key, record.server_key, record.iterations)
        example = next(iter(image.scram.values()), PLACEHOLDER_CREDENTIAL)
        seed = hmac.digest(self._broker.cluster_id.encode(), name.encode(), "sha512")
        if example.salt.isalnum():  # salts of Java's tools have only letters and digits
            seed = bytes(SALTS[byte % len(SALTS)] for byte in seed)
        random_key = hashlib.new(scram.MECHANISMS[mechanism], self._broker.rng.uuid().bytes).digest()
        return scram.Credential(seed[: len(example.salt)], random_key, random_key, example.iterations)

    async def reject_empty_password(self, mechanism: str, credential: scram.Credential) -> None:
        """Raise AuthenticationFailed if the password is empty, as when a variable was not set.

        An empty password would let any client authenticate.

        Brokers see only salted passwords, so the check takes as long as salting a password. That is why it is done when
        a user authenticates, and not when thousands of credentials are stored.
        """
        is_empty = partial(_has_empty_password, scram.MECHANISMS[mechanism], credential)
        if await run_in_thread(self._broker.logs.workers, QUEUE, is_empty):
            raise scram.AuthenticationFailed("its password is empty: set a new one for the user")

    def authenticated_user(self, name: str, token: bool) -> AuthenticatedUser:
        """Return the user for an authenticated SCRAM name.

        Raises AuthenticationFailed if its token was removed or has expired.
        """
        if not token:
            return AuthenticatedUser(name)
        record = self._broker.image.tokens.get(name)
        if record is None or record.expiration_timestamp <= self._broker.clock.timestamp_ms():
            raise scram.AuthenticationFailed(f"the delegation token {name} has expired")
        return AuthenticatedUser(record.owner.partition(":")[2], expires_ms=record.expiration_timestamp, by_token=True)


@lru_cache(maxsize=MAX_REMEMBERED_CREDENTIALS)
def _has_empty_password(algorithm: str, credential: scram.Credential) -> bool:
    salted = hashlib.pbkdf2_hmac(algorithm, b"", credential.salt, credential.iterations)
    empty = scram.credential(algorithm, credential.salt, salted, credential.iterations)
    return hmac.compare_digest(empty.stored_key, credential.stored_key)
