"""The keys that an authorization server publishes, and the check whether one of them has signed a token.

The key for a token is chosen as in Apache Kafka: by the token's `kid`, if it has one, by its algorithm, and by the use
that each key allows. If several keys fit, only the first is tried.
Source: RFC 7517 (key sets), RFC 7518 (algorithms); VerificationJwkSelector of jose4j, Apache Kafka's library.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

import jwt
from jwt.algorithms import Algorithm, ECAlgorithm, HMACAlgorithm, OKPAlgorithm, RSAAlgorithm

from kcli_security import web_token
from kcli_security.web_token import WebToken

MIN_RSA_BITS = 2048
KINDS: Mapping[str, tuple[type[Algorithm], str]] = {  # by the first two letters of an algorithm's name
    "RS": (RSAAlgorithm, "RSA"), "PS": (RSAAlgorithm, "RSA"), "ES": (ECAlgorithm, "EC"), "Ed": (OKPAlgorithm, "OKP"),
    "HS": (HMACAlgorithm, "oct"),
}  # fmt: skip
CURVES = {"ES256": "P-256", "ES384": "P-384", "ES512": "P-521"}
ALGORITHMS = frozenset(
    (*(f"{kind}{bits}" for kind in ("RS", "PS", "HS") for bits in (256, 384, 512)), *CURVES, "EdDSA")
)


class Key(NamedTuple):
    """A JSON Web Key: its JSON fields (`members`), and the parsed key that verifies signatures."""

    members: Mapping[str, Any]
    key: Any


class KeySet:
    def __init__(self, text: bytes) -> None:
        """Parse a JSON Web Key Set, ignoring unusable keys. Raises ValueError if `text` is not a key set."""
        key_list = web_token.json_object(text).get("keys")
        if not isinstance(key_list, list):
            raise ValueError('it has no list of "keys"')
        keys = [(members, _parse_key(members)) for members in key_list if isinstance(members, dict)]
        self._keys = [Key(members, key) for members, key in keys if key is not None]

    def has_signed(self, token: WebToken) -> bool | None:
        """Return whether a token's signature is valid, or None if the set has no key for the token."""
        algorithm = token.header.get("alg")
        if not isinstance(algorithm, str) or algorithm not in ALGORITHMS:
            return False
        key = self._key_for(algorithm, token.header.get("kid"))
        if key is None:
            return None
        if not _is_strong(algorithm, key):
            return False
        return bool(jwt.get_algorithm_by_name(algorithm).verify(token.signed, key.key, token.signature))

    def _key_for(self, algorithm: str, key_id: object) -> Key | None:
        _, key_type = KINDS[algorithm[:2]]
        candidates = [
            key
            for key in self._keys
            if key.members["kty"] == key_type
            and (key_id is None or key.members.get("kid") == key_id)
            and key.members.get("use") in (None, "sig")
            and _verifies(key.members.get("key_ops"))
        ]
        conditions: list[Callable[[Key], bool]] = [
            lambda key: key.members.get("alg") in (None, algorithm),
            lambda key: key_type != "EC" or key.members["crv"] == CURVES[algorithm],
        ]
        for condition in conditions:
            if len(candidates) > 1:
                candidates = list(filter(condition, candidates))
        return next(iter(candidates), None)


def _verifies(operations: object) -> bool:
    return operations is None or (isinstance(operations, list) and "verify" in operations)


def _parse_key(members: Mapping[str, Any]) -> Any:
    """Parse a JSON Web Key, or return None if it is corrupt or has an unsupported type."""
    reader = next((reader for reader, key_type in KINDS.values() if key_type == members.get("kty")), None)
    try:
        return None if reader is None else reader.from_jwk(dict(members))
    except jwt.PyJWTError, ValueError, TypeError, KeyError, OverflowError:
        return None


def _is_strong(algorithm: str, key: Key) -> bool:
    """Whether a key is long enough for the algorithm, and has the right curve."""
    if algorithm in CURVES:
        return bool(key.members["crv"] == CURVES[algorithm])
    if algorithm.startswith("HS"):
        return len(key.key) * 8 >= int(algorithm[2:])
    return algorithm == "EdDSA" or key.key.key_size >= MIN_RSA_BITS
