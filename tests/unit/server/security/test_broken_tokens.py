"""Any token from a client, and any key set from an authorization server, gives a result or a clean rejection."""

import asyncio
import base64
import contextlib
import json
from typing import Any

from hypothesis import given, settings
from hypothesis import strategies as st

from kcli_security import web_token
from kcli_server.security.bearer_tokens import TokenRejected
from kcli_server.security.key_sets import KeySet
from kcli_server.security.published_keys import PublishedKeys
from kcli_server.security.token_validators import SignedTokenValidator, UnsecuredTokenValidator
from tests.support.apache_kafka.token_table import ALGORITHMS, key_set
from tests.support.thorough import tries

quick = settings(max_examples=tries(20, thorough=60), database=None, deadline=None)
VALUES = st.sampled_from(
    [None, True, 7, -1, 1e300, 10**400, "", "x", "AQAB", "sig", [], ["verify"], [None], {}, "A" * 700]
)
HEADER = st.dictionaries(
    st.sampled_from(["alg", "kid", "crit", "typ"]), VALUES | st.sampled_from([*ALGORITHMS.values()])
)
CLAIMS = st.dictionaries(st.sampled_from(["sub", "iss", "aud", "exp", "iat", "nbf", "scope", "jti"]), VALUES)


def part(value: Any) -> str:
    """Encode a value as a JWT segment: JSON in base64url, without padding."""
    return base64.urlsafe_b64encode(json.dumps(value).encode()).decode().rstrip("=")


@quick
@given(
    st.lists(
        st.dictionaries(st.sampled_from(["kty", "n", "e", "x", "y", "crv", "k", "use", "key_ops", "alg"]), VALUES)
    ),
    HEADER,
)
def test_malformed_key_sets_never_verify_a_bogus_signature_or_crash(keys: list[Any], header: dict[str, Any]) -> None:
    good = json.loads(key_set({"rsa": {}, "ec": {}, "ed": {}, "secret": {}}))["keys"]
    changed = [{**key, **(keys[at] if at < len(keys) else {})} for at, key in enumerate(good)]
    text = f"{part(header)}.e30.AAAA"
    assert not KeySet(json.dumps({"keys": [*changed, *keys]}).encode()).has_signed(web_token.read(text))


@quick
@given(HEADER, CLAIMS)
def test_arbitrary_token_claims_give_a_principal_or_a_clean_rejection(
    header: dict[str, Any], claims: dict[str, Any]
) -> None:
    class Trusting(KeySet):
        def has_signed(self, token: web_token.WebToken) -> bool:
            return True

    async def judge() -> None:
        keys = PublishedKeys(lambda: Trusting(b'{"keys": []}'), 3600, 1, 1, now=True)
        for validator in (
            SignedTokenValidator(keys, [], None, 30, "sub", "scope"),
            UnsecuredTokenValidator({"unsecuredValidatorRequiredScope": "x"}),
        ):
            for text in (f"{part(header)}.{part(claims)}.", f"{part({'alg': 'none'})}.{part(claims)}."):
                with contextlib.suppress(TokenRejected):
                    owner = await validator.owner(text, 1000)
                    assert owner.name
                    assert owner.ends_s * 1000 < 2**63

    asyncio.run(judge())
