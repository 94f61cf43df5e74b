"""Salt and hash a new password, since brokers never get the password itself."""

import hashlib
import secrets

from kcli.connection.sasl import SCRAM
from kcli.model.quotas import NewScram
from kcli.plan.passwords import new_password

SALT_BYTES = 24


def new_credential(mechanism: str, iterations: int, password: str) -> NewScram:
    """Raises Failure: the password is empty, or not text."""
    salt = secrets.token_bytes(SALT_BYTES)
    salted = hashlib.pbkdf2_hmac(SCRAM[mechanism], new_password(password), salt, iterations)
    return NewScram(mechanism, iterations, salt, salted)
