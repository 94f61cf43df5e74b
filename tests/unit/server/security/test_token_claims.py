"""A listener for signed tokens must check their audience and issuer, or explicitly waive the check."""

from pathlib import Path

import pytest

from kcli_server.model.features import LEVELS
from kcli_server.node import CannotStart
from tests.support.apache_kafka.token_table import key_set
from tests.support.server_parts.one_node import OneNode

HANDLER = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler"
LISTENER = f"""
listeners=PLAINTEXT://node:9092,CONTROLLER://node:9093,CLIENTS://node:9094
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENTS:SASL_PLAINTEXT
listener.name.clients.sasl.enabled.mechanisms=OAUTHBEARER
listener.name.clients.oauthbearer.sasl.server.callback.handler.class={HANDLER}
"""


def node_with(tmp_path: Path, metadata_version: str, *configs: str) -> OneNode:
    keys = tmp_path / "keys.json"
    keys.write_text(key_set({"ec": {}}))
    lines = [
        f"listener.name.clients.sasl.oauthbearer.{line}\n" for line in (f"jwks.endpoint.url={keys.as_uri()}", *configs)
    ]
    return OneNode(properties=LISTENER + "".join(lines), metadata_version=LEVELS[metadata_version])


@pytest.mark.parametrize(
    ("config", "missing"), [("expected.audience=kafka", "issuer"), ("expected.issuer=x", "audience")]
)
async def test_node_does_not_start_without_expected_token_audience_and_issuer(
    tmp_path: Path, config: str, missing: str
) -> None:
    with pytest.raises(CannotStart, match=f'CLIENTS: .* requires "sasl.oauthbearer.expected.{missing}"'):
        await node_with(tmp_path, "4.4-IV2", config).start()


async def test_allow_unverified_issuer_waives_the_issuer_check(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    node = await node_with(tmp_path, "4.4-IV2", "expected.audience=kafka", "allow.unverified.issuer=true").start()
    await node.stop()
    assert "OAuth validator" not in caplog.text


async def test_missing_expected_issuer_only_warns_before_metadata_version_4_4(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    node = await node_with(tmp_path, "4.3-IV0", "expected.audience=kafka").start()
    await node.stop()
    assert "their issuer. This node will not start without that once metadata.version is 4.4." in caplog.text
