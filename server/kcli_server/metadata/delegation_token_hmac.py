"""The passwords of delegation tokens.

The metadata contains the tokens. Every node computes a token's HMAC, which is the token's password, from the cluster's
secret key.

Source: KIP-48, KIP-900.
"""

import base64
import hashlib
import hmac
from functools import lru_cache

from kcli_security import scram
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import DelegationTokenRecord

MAX_CACHED_CREDENTIALS = 10_000  # computing a credential takes thousands of hash rounds


def token_hmac(secret: str, token_id: str) -> bytes:
    return hmac.digest(secret.encode(), token_id.encode(), "sha512")


def find_token(image: Image, secret: str, expected_hmac: bytes) -> DelegationTokenRecord | None:
    """Return the delegation token whose HMAC is `expected_hmac`, or None."""
    for token in image.tokens.values():
        if hmac.compare_digest(token_hmac(secret, token.token_id), expected_hmac):
            return token
    return None


def is_owner_or_renewer(record: DelegationTokenRecord, principal: str) -> bool:
    """Return whether a principal is a token's owner or a renewer, who may renew it and see it without an ACL."""
    return principal == record.owner or principal in record.renewers


@lru_cache(MAX_CACHED_CREDENTIALS)
def scram_credential(secret: str, token_id: str, mechanism: str) -> scram.Credential:
    """Derive the SCRAM credential for authenticating with a delegation token. The password is the HMAC in base64."""
    algorithm, password = scram.MECHANISMS[mechanism], base64.b64encode(token_hmac(secret, token_id))
    salt = hmac.digest(secret.encode(), f"{mechanism} {token_id}".encode(), "sha256")
    salted_password = hashlib.pbkdf2_hmac(algorithm, password, salt, scram.MIN_ITERATIONS)
    return scram.credential(algorithm, salt, salted_password, scram.MIN_ITERATIONS)
