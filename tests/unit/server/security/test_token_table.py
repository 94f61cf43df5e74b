"""Whom the broker takes a client for, by its token: whom Apache Kafka took it for."""

import asyncio
from pathlib import Path

import pytest

from kcli_server.model.listener_config import Listener
from kcli_server.security.bearer_tokens import TokenRefused
from kcli_server.security.listener_access import listener_access
from tests.support.token_table import SETTING, TABLE, UNSECURED, UNVERIFIED, Row, key_set, token

NOW_S = 1_800_000_000
LISTENER = Listener("CLIENTS", "", 9094, "SASL_PLAINTEXT")
HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"


def owner(row: Row, settings: dict[str, str]) -> str | None:
    own = {f"listener.name.clients.oauthbearer.{name}": text for name, text in settings.items()}
    tokens = listener_access({"sasl.enabled.mechanisms": "OAUTHBEARER", **own}, LISTENER).tokens
    assert tokens is not None
    try:
        return asyncio.run(tokens.owner(token(row, NOW_S), NOW_S)).name
    except TokenRefused:
        return None


@pytest.mark.parametrize("name", TABLE)
def test_signed_tokens(tmp_path: Path, name: str) -> None:
    row, keys = TABLE[name], tmp_path / "keys.json"
    keys.write_text(key_set(row.keys))
    settings = {"sasl.server.callback.handler.class": HANDLER, f"{SETTING}jwks.endpoint.url": keys.as_uri()}
    assert owner(row, {**settings, **UNVERIFIED, **row.settings}) == row.owner
    if "aud" in row.claims and not row.settings:  # as on nodes of an older cluster, which start without the settings
        assert owner(row, settings) is None


@pytest.mark.parametrize("name", UNSECURED)
def test_unsecured_tokens(name: str) -> None:
    row = UNSECURED[name]
    options = "".join(f' {option}="{text}"' for option, text in row.settings.items())
    assert owner(row, {"sasl.jaas.config": f"OAuthBearerLoginModule required{options};"}) == row.owner
