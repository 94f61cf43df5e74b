"""Authenticates with client configs to a scripted broker, and returns what that broker has received."""

import os
from collections.abc import Mapping

import pytest

from kcli.client.connection import sasl
from kcli.client.transport import sockets
from kcli_security import token_sources
from tests.support.server_parts.sasl_frames import DONE, VERSIONS, WELCOME, broker


def start_command(patch: pytest.MonkeyPatch) -> None:
    """Begin as a new process does, without tokens and printed warnings, and hide the developer's variables."""
    patch.setattr(token_sources, "TOKENS", token_sources.TokenCache())
    patch.setattr(sasl, "printed_warnings", set())
    for name in [name for name in os.environ if name.upper().startswith(("OAUTH", "KAFKA_OPTS"))]:
        patch.delenv(name)


def jaas_entry(options: Mapping[str, str]) -> str:
    return " ".join(("x.LoginModule required", *(f'{name}="{value}"' for name, value in options.items()))) + ";"


def authenticate(configs: Mapping[str, str], host: str = "kafka.test") -> bytes:
    """Return the SaslAuthenticate request. `host` is never resolved: a route leads from it to the loopback."""
    with broker(VERSIONS, WELCOME, DONE) as (port, requests):
        connection_configs = {"security.protocol": "SASL_PLAINTEXT", "kcli.routes": f"{host}:9098=127.0.0.1:{port}"}
        sockets.open_session((host, 9098), {**connection_configs, **configs}, 60).socket.close()
    return requests[-1]


def bearer_token(request: bytes) -> str:
    return request.partition(b"auth=Bearer ")[2].partition(b"\x01")[0].decode()
