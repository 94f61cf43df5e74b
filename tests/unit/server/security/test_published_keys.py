"""When the keys (JWKS) of an authorization server are fetched, and which token checks wait for the fetch."""

import asyncio
from collections.abc import Callable
from pathlib import Path
from threading import Event

import pytest

from kcli.cluster import certificate_authority
from kcli_security import web_token
from kcli_security.security_error import SecurityError
from kcli_server.security.key_sets import KeySet
from kcli_server.security.published_keys import KeySetAddress, PublishedKeys
from tests.support.servers.authorization_server import AuthorizationServer, authorization_server

HOUR_S = 3600.0


class Reader:
    """A fake key set source: each read calls the next given function, and the last function repeats."""

    def __init__(self, *results: Callable[[], KeySet]) -> None:
        self.results, self.readings = list(results), 0

    def read(self) -> KeySet:
        self.readings += 1
        return (self.results.pop(0) if len(self.results) > 1 else self.results[0])()


@pytest.fixture(scope="module")
def server() -> AuthorizationServer:
    return AuthorizationServer()


def fails() -> KeySet:
    raise SecurityError("no keys")


def test_concurrent_token_validations_share_one_jwks_request(server: AuthorizationServer) -> None:
    reader = Reader(lambda: KeySet(server.keys()))

    async def main() -> None:
        keys, token = PublishedKeys(reader.read, HOUR_S, 1, 1), web_token.read(server.token())
        assert await asyncio.gather(*(keys.have_signed(token) for _ in range(50))) == [True] * 50

    asyncio.run(main())
    assert reader.readings == 1


def test_token_signed_with_an_unknown_key_triggers_a_jwks_refresh(server: AuthorizationServer) -> None:
    reader = Reader(lambda: KeySet(b'{"keys": []}'), lambda: KeySet(server.keys()))

    async def main() -> None:
        keys = PublishedKeys(reader.read, 0, 1, 1)
        token = web_token.read(server.token())
        assert [await keys.have_signed(token) for _ in range(2)] == [None, True]

    asyncio.run(main())


def test_tokens_signed_with_unknown_keys_do_not_trigger_repeated_jwks_refreshes(server: AuthorizationServer) -> None:
    reader = Reader(lambda: KeySet(b'{"keys": []}'))

    async def main() -> None:
        keys = PublishedKeys(reader.read, HOUR_S, 1, 1)
        assert [await keys.have_signed(web_token.read(server.token())) for _ in range(50)] == [None] * 50

    asyncio.run(main())
    assert reader.readings == 1


def test_cached_jwks_keys_stay_valid_while_the_authorization_server_is_failing(server: AuthorizationServer) -> None:
    """Only the first token check waits for the authorization server."""
    may_end = Event()

    def hangs() -> KeySet:
        assert may_end.wait(60)
        return fails()

    async def main() -> None:
        keys, token = PublishedKeys(Reader(lambda: KeySet(server.keys()), fails, hangs).read, 0, 0, 0), server.token()
        assert [await keys.have_signed(web_token.read(token)) for _ in range(5)] == [True] * 5
        may_end.set()

    asyncio.run(main())


def test_tokens_are_rejected_while_the_key_set_cannot_be_read(server: AuthorizationServer) -> None:
    async def main() -> None:
        keys, token = PublishedKeys(Reader(fails).read, HOUR_S, HOUR_S, HOUR_S), web_token.read(server.token())
        for _ in range(2):
            with pytest.raises(SecurityError, match="could not be read"):
                await keys.have_signed(token)

    asyncio.run(main())


def test_jwks_endpoint_is_verified_with_the_configured_truststore(tmp_path: Path) -> None:
    """The truststore comes from ssl.truststore.* of the JAAS entry, as in Apache Kafka."""
    ours = certificate_authority.create("tests")
    key, trust = tmp_path / "key.pem", tmp_path / "trust.pem"
    key.write_text(certificate_authority.issue(ours, "login", ["127.0.0.1"]))
    trust.write_text(ours.certificate)
    with authorization_server(str(key)) as server:
        token = web_token.read(server.token())
        assert KeySetAddress(server.url, {"ssl.truststore.location": str(trust)}).read().has_signed(token)
        with pytest.raises(SecurityError, match="certificate verify failed"):
            KeySetAddress(server.url, {}).read()
