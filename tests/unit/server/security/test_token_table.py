"""The principal that the broker derives from an OAUTHBEARER token matches the one that Apache Kafka derived."""

import asyncio
from pathlib import Path

import pytest

from kcli_server.model.listener_config import Listener
from kcli_server.security.bearer_tokens import TokenRejected
from kcli_server.security.listener_access import listener_access
from tests.support.apache_kafka.token_table import CONFIG, TABLE, UNSECURED, UNVERIFIED, Case, key_set, token

NOW_S = 1_800_000_000
LISTENER = Listener("CLIENTS", "", 9094, "SASL_PLAINTEXT")
HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"


def owner(case: Case, configs: dict[str, str]) -> str | None:
    own = {f"listener.name.clients.oauthbearer.{name}": text for name, text in configs.items()}
    tokens = listener_access({"sasl.enabled.mechanisms": "OAUTHBEARER", **own}, LISTENER).tokens
    assert tokens is not None
    try:
        return asyncio.run(tokens.owner(token(case, NOW_S), NOW_S)).name
    except TokenRejected:
        return None


@pytest.mark.parametrize("name", TABLE)
def test_signed_token_authenticates_as_the_same_principal_as_in_kafka(tmp_path: Path, name: str) -> None:
    case, keys = TABLE[name], tmp_path / "keys.json"
    keys.write_text(key_set(case.keys))
    configs = {"sasl.server.callback.handler.class": HANDLER, f"{CONFIG}jwks.endpoint.url": keys.as_uri()}
    assert owner(case, {**configs, **UNVERIFIED, **case.configs}) == case.owner
    if "aud" in case.claims and not case.configs:  # as on nodes of an older cluster, which start without the configs
        assert owner(case, configs) is None


@pytest.mark.parametrize("name", UNSECURED)
def test_unsecured_token_authenticates_as_the_same_principal_as_in_kafka(name: str) -> None:
    case = UNSECURED[name]
    options = "".join(f' {option}="{text}"' for option, text in case.configs.items())
    assert owner(case, {"sasl.jaas.config": f"OAuthBearerLoginModule required{options};"}) == case.owner
