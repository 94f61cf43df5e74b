"""Many kinds of OAuth tokens, and the principal that Apache Kafka 4.4.0 derived from each.

`tests/unit/server/security/test_token_table.py` checks them against this project's broker, and
`tests/conformance/test_token_table.py` against the classes that Apache Kafka's broker validates them with.
"""

import functools
import json
from collections.abc import Mapping
from typing import Any, NamedTuple

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa

DATES = ("exp", "iat", "nbf")  # numeric values of these claims are relative to now
CLAIMS = {"sub": "ann", "iat": -10, "exp": 3600}
CONFIG = "sasl.oauthbearer."
AUDIENCE, ISSUER, SKEW, SUBJECT, SCOPE = (
    f"{CONFIG}{name}"
    for name in ("expected.audience", "expected.issuer", "clock.skew.seconds", "sub.claim.name", "scope.claim.name")
)

# Without these, a broker requires an expected audience and issuer. Those that a case sets are still checked.
UNVERIFIED = {f"{CONFIG}allow.unverified.{claim}": "true" for claim in ("audience", "issuer")}


class Case(NamedTuple):
    """A test case for a token.

    owner     the authenticated principal; None: the token is rejected
    claims    what differs from CLAIMS; None: the claim is missing
    header    what differs from {"alg": ..., "kid": the signer's name}; None: the parameter is missing
    signer    the name of the key that signs
    keys      the key set of the authorization server: names, with what differs from {"kid": the name}
    configs   of the broker; for UNSECURED, options of the listener's JAAS entry
    """

    owner: str | None
    claims: Mapping[str, Any] = {}
    header: Mapping[str, Any] = {}
    signer: str = "rsa"
    keys: Mapping[str, Mapping[str, Any]] = {"rsa": {}}
    configs: Mapping[str, str] = {}


NO_ID: Mapping[str, Any] = {"kid": None}
TABLE: Mapping[str, Case] = {
    # Key selection
    "plain": Case("ann"),
    "no kid, one key": Case("ann", header=NO_ID),
    "no kid, the key has none either": Case("ann", header=NO_ID, keys={"rsa": {"kid": None}}),
    "a kid, the key has none": Case(None, keys={"rsa": {"kid": None}}),
    "an unknown kid": Case(None, header={"kid": "other"}),
    "a kid that is a number": Case(None, header={"kid": 7}),
    "no kid, the first of two keys signed": Case("ann", header=NO_ID, keys={"rsa": {}, "rsa2": {}}),
    "no kid, the second of two keys signed": Case(None, header=NO_ID, keys={"rsa2": {}, "rsa": {}}),
    "no kid, keys of other kinds before it": Case("ann", header=NO_ID, keys={"ec": {}, "ed": {}, "rsa": {}}),
    "no kid, a key for encryption before it": Case("ann", header=NO_ID, keys={"rsa2": {"use": "enc"}, "rsa": {}}),
    "no kid, a key that signs before it": Case("ann", header=NO_ID, keys={"rsa2": {"key_ops": ["sign"]}, "rsa": {}}),
    "no kid, a key of another alg before it": Case("ann", header=NO_ID, keys={"rsa2": {"alg": "RS512"}, "rsa": {}}),
    "the same kid twice, the first signed": Case("ann", keys={"rsa": {}, "rsa2": {"kid": "rsa"}}),
    "a key for encryption signed": Case(None, keys={"rsa": {"use": "enc"}}),
    "a key that says that it verifies": Case("ann", keys={"rsa": {"use": "sig", "key_ops": ["verify"]}}),
    "a key of a kind that nobody knows beside it": Case("ann", keys={"rsa": {}, "strange": {}}),
    "another key signed": Case(None, signer="rsa2", header={"kid": "rsa"}),
    "nobody signed": Case(None, signer="nobody", header=NO_ID),
    # Algorithms
    "RS384": Case("ann", header={"alg": "RS384"}),
    "RS512": Case("ann", header={"alg": "RS512"}),
    "PS256": Case("ann", header={"alg": "PS256"}),
    "PS384": Case("ann", header={"alg": "PS384"}),
    "the key names its algorithm": Case("ann", keys={"rsa": {"alg": "RS256"}}),
    "the key names another algorithm": Case("ann", header={"alg": "RS512"}, keys={"rsa": {"alg": "RS256"}}),
    "the key names one for encryption": Case("ann", keys={"rsa": {"alg": "RSA-OAEP"}}),
    "ES256": Case("ann", signer="ec", keys={"ec": {}}),
    "ES384": Case("ann", signer="ec384", header={"alg": "ES384"}, keys={"ec384": {}}),
    "ES384, no kid, a key of another curve before it": Case(
        "ann", signer="ec384", header={"alg": "ES384", **NO_ID}, keys={"ec": {}, "ec384": {}}
    ),
    "ES256 by a key of P-384": Case(None, signer="ec384", header={"alg": "ES256"}, keys={"ec384": {}}),
    "EdDSA": Case("ann", signer="ed", keys={"ed": {}}),
    "HS256": Case("ann", signer="secret", keys={"secret": {}}),
    "HS256 by a short secret": Case(None, signer="short", keys={"short": {}}),
    "HS256 by the text of a public key": Case(None, signer="public", header={"kid": "rsa"}),
    "an RSA key of 1,024 bits": Case(None, signer="small", keys={"small": {}}),
    "no alg": Case(None, header={"alg": None}),
    "an algorithm that nobody knows": Case(None, header={"alg": "XX256"}),
    # Header
    "typ at+jwt": Case("ann", header={"typ": "at+jwt"}),
    "a critical parameter that nobody knows": Case(None, header={"crit": ["x"], "x": 1}),
    # Audience and issuer
    "an audience, none expected": Case("ann", {"aud": "billing"}),
    "no audience in a list, none expected": Case("ann", {"aud": []}),
    "the expected audience": Case("ann", {"aud": "kafka"}, configs={AUDIENCE: "kafka"}),
    "the expected audience in a list": Case("ann", {"aud": ["billing", "kafka"]}, configs={AUDIENCE: "kafka"}),
    "one of two expected audiences": Case("ann", {"aud": "b"}, configs={AUDIENCE: "a, b"}),
    "another audience": Case(None, {"aud": "billing"}, configs={AUDIENCE: "kafka"}),
    "no audience, one expected": Case(None, configs={AUDIENCE: "kafka"}),
    "an audience that is a number": Case(None, {"aud": 7}, configs={AUDIENCE: "7"}),
    "an issuer, none expected": Case("ann", {"iss": "x"}),
    "an issuer that is a number, none expected": Case(None, {"iss": 7}),
    "the expected issuer": Case("ann", {"iss": "x"}, configs={ISSUER: "x"}),
    "another issuer": Case(None, {"iss": "x/"}, configs={ISSUER: "x"}),
    "no issuer, one expected": Case(None, configs={ISSUER: "x"}),
    # Times
    "issued ahead of the clock": Case("ann", {"iat": 1000}),
    "issued after its end": Case(None, {"iat": 4000}),
    "issued at its end": Case("ann", {"iat": 3600}),
    "issued before 1970": Case(None, {"iat": -1e12}),
    "no iat": Case(None, {"iat": None}),
    "an iat that is text": Case(None, {"iat": "now"}),
    "no exp": Case(None, {"exp": None}),
    "an exp that is text": Case(None, {"exp": "9999999999"}),
    "an exp that is true": Case(None, {"exp": True}),
    "an exp with a fraction": Case("ann", {"exp": 100.5}),
    "ended within the skew": Case("ann", {"exp": -5}, configs={SKEW: "300"}),
    "ended before the skew": Case(None, {"exp": -60, "iat": -100}),
    "ended, without a skew": Case(None, {"exp": -5}, configs={SKEW: "0"}),
    "begins within the skew": Case("ann", {"nbf": 20}),
    "begins after the skew": Case(None, {"nbf": 1000}),
    "ends in the year 31 million": Case("ann", {"exp": 10**15}),
    "ends when no clock counts any more": Case(None, {"exp": 10**30}),
    "begins after its end": Case(None, {"nbf": 4000}),
    "an nbf that is text": Case(None, {"nbf": "now"}),
    # Subject
    "no sub": Case(None, {"sub": None}),
    "an empty sub": Case(None, {"sub": ""}),
    "a blank sub": Case(None, {"sub": " "}),
    "a sub with blanks around it": Case("ann", {"sub": " ann "}),
    "a sub that is a number": Case(None, {"sub": 7}),
    "another claim names the client": Case("bob", {"user": "bob"}, configs={SUBJECT: "user"}),
    "another claim names it, and there is no sub": Case("bob", {"sub": None, "user": "bob"}, configs={SUBJECT: "user"}),
    "another claim names it, and sub is a number": Case(None, {"sub": 7, "user": "bob"}, configs={SUBJECT: "user"}),
    "a jti that is a number": Case(None, {"jti": 7}),
    # Scope
    "a scope": Case("ann", {"scope": "read write"}),
    "an empty scope": Case(None, {"scope": ""}),
    "scopes in a list": Case("ann", {"scope": ["read", "write"]}),
    "an empty scope in a list": Case(None, {"scope": ["read", ""]}),
    "the same scope twice in a list": Case(None, {"scope": ["read", "read"]}),
    "a number in a list of scopes": Case(None, {"scope": ["read", 7]}),
    "a scope that is a number": Case("ann", {"scope": 7}),
    "the same scope twice, in another claim": Case("ann", {"scp": ["a", "a"]}),
    "the same scope twice, in the claim that is set": Case(None, {"scp": ["a", "a"]}, configs={SCOPE: "scp"}),
}  # fmt: skip
OPTION = "unsecuredValidator"
SKEW_MS, REQUIRED = f"{OPTION}AllowableClockSkewMs", f"{OPTION}RequiredScope"
TEXT = {"alg": "none", "kid": None}
UNSECURED: Mapping[str, Case] = {
    name: case._replace(header={**TEXT, **case.header}, signer=case.signer if case.signer != "rsa" else "nobody")
    for name, case in {
        "plain": Case("ann"),
        "no iat": Case("ann", {"iat": None}),
        "issued ahead of the clock": Case(None, {"iat": 1000}),
        "issued ahead, within the skew": Case("ann", {"iat": 1000}, configs={SKEW_MS: "2000000"}),
        "issued at its end": Case(None, {"iat": -1, "exp": -1}, configs={SKEW_MS: "2000000"}),
        "begins later": Case("ann", {"nbf": 1000}),
        "ended": Case(None, {"exp": -1}),
        "no exp": Case(None, {"exp": None}),
        "an exp that is text": Case(None, {"exp": "9999999999"}),
        "an exp that is true": Case(None, {"exp": True}),
        "an iat that is text": Case(None, {"iat": "1"}),
        "ends when no clock counts any more": Case("ann", {"exp": 10**30}),
        "an audience": Case("ann", {"aud": "billing"}),
        "signed": Case(None, signer="public", header={"alg": "HS256"}),
        "signed, and said not to be": Case(None, signer="public"),
        "no alg": Case(None, header={"alg": None}),
        "no sub": Case(None, {"sub": None}),
        "a blank sub": Case(None, {"sub": " "}),
        "a sub with blanks around it": Case(" ann ", {"sub": " ann "}),
        "a sub that is a number": Case(None, {"sub": 7}),
        "another claim names the client": Case("bob", {"user": "bob"}, configs={f"{OPTION}PrincipalClaimName": "user"}),
        "the scope that is required": Case("ann", {"scope": "read"}, configs={REQUIRED: "read"}),
        "scopes in a text": Case(None, {"scope": "read write"}, configs={REQUIRED: "read"}),
        "scopes in a list": Case("ann", {"scope": ["write", " read"]}, configs={REQUIRED: "read write"}),
        "a scope too few": Case(None, {"scope": ["read"]}, configs={REQUIRED: "read write"}),
        "no scope": Case(None, configs={REQUIRED: "read"}),
        "a scope in another claim": Case(
            "ann", {"scp": "read"}, configs={REQUIRED: "read", f"{OPTION}ScopeClaimName": "scp"}
        ),
        "a scope that is a number": Case(None, {"scope": 7}),
    }.items()
}  # fmt: skip


@functools.cache
def _private() -> Mapping[str, Any]:
    return {
        "rsa": rsa.generate_private_key(65537, 2048),
        "rsa2": rsa.generate_private_key(65537, 2048),
        "small": rsa.generate_private_key(65537, 1024),
        "ec": ec.generate_private_key(ec.SECP256R1()),
        "ec384": ec.generate_private_key(ec.SECP384R1()),
        "ed": ed25519.Ed25519PrivateKey.generate(),
        "secret": b"s" * 32,
        "short": b"s" * 16,
    }


ALGORITHMS = {"ec": "ES256", "ec384": "ES384", "ed": "EdDSA", "secret": "HS256", "short": "HS256", "public": "HS256",
              "nobody": "none"}  # fmt: skip


def key_set(keys: Mapping[str, Mapping[str, Any]]) -> str:
    return json.dumps(
        {"keys": [_with_changes({**_public(name), "kid": name}, changes) for name, changes in keys.items()]}
    )


def _public(name: str) -> dict[str, Any]:
    if name == "strange":
        return {"kty": "strange"}
    key, algorithm = _private()[name], jwt.get_algorithm_by_name(ALGORITHMS.get(name, "RS256"))
    shown: dict[str, Any] = json.loads(algorithm.to_jwk(key if isinstance(key, bytes) else key.public_key()))
    shown.pop("key_ops", None)
    return shown


def token(case: Case, now_s: float) -> str:
    claims = _with_changes(CLAIMS, case.claims)
    for name in DATES:
        if isinstance(claims.get(name), (int, float)) and claims[name] is not True:
            claims[name] = int(now_s) + claims[name]
    algorithm = case.header.get("alg") or ALGORITHMS.get(case.signer, "RS256")
    header = _with_changes({"alg": algorithm, "kid": case.signer}, case.header)
    parts = ".".join(_encoded(json.dumps(part).encode()) for part in (header, claims))
    return f"{parts}.{_encoded(_signature(case.signer, algorithm, parts.encode()))}"


def _signature(signer: str, algorithm: str, text: bytes) -> bytes:
    if signer == "nobody":
        return b""
    # Uses the public key as the HMAC secret, which would pass if a broker trusted the token's alg alone.
    if signer == "public":
        return jwt.get_algorithm_by_name("HS256").sign(text, key_set({"rsa": {}}).encode())
    verifiable = algorithm if algorithm in jwt.algorithms.get_default_algorithms() else "RS256"
    return jwt.get_algorithm_by_name(verifiable).sign(text, _private()[signer])


def _with_changes(usual: Mapping[str, Any], changes: Mapping[str, Any]) -> dict[str, Any]:
    return {name: value for name, value in {**usual, **changes}.items() if value is not None}


def _encoded(data: bytes) -> str:
    return jwt.utils.base64url_encode(data).decode()
