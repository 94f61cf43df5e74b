"""Salt and hash a new password, since brokers never get the password itself."""

import hashlib
import secrets

from kcli.access.plan.passwords import new_password
from kcli.client.connection.sasl import SCRAM
from kcli.client.model.quotas import NewScram

SALT_BYTES = 24


def new_credential(mechanism: str, iterations: int, password: str) -> NewScram:
    """Hash a password with a new salt. Raises Failure if the password is empty, or not text."""
    salt = secrets.token_bytes(SALT_BYTES)
    salted = hashlib.pbkdf2_hmac(SCRAM[mechanism], new_password(password), salt, iterations)
    return NewScram(mechanism, iterations, salt, salted)
