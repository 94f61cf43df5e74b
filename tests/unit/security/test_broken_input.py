"""Any input from a file, broker or authorization server gives either a result or a readable error."""

import base64
import contextlib
import json
import string
import tracemalloc
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kcli_security import jaas, jks, oauthbearer, scram, web_token
from kcli_security.security_error import SecurityError
from kcli_security.token_endpoint import TokenEndpoint, parse_token
from tests.support.apache_kafka.java_key_stores import KEY_JCEKS, KEY_JKS
from tests.support.thorough import tries

quick = settings(max_examples=tries(20, thorough=100), database=None, deadline=None)
STORES = [base64.b64decode(text) for text in (KEY_JKS, KEY_JCEKS)]
JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text(max_size=5),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=5,
)


@st.composite
def corrupt(draw: Any, data: bytes) -> bytes:
    """Return `data` with a few bytes changed, and possibly truncated."""
    changes = draw(st.lists(st.tuples(st.integers(0, len(data) - 1), st.integers(0, 255)), max_size=4))
    changed = bytearray(data)
    for at, byte in changes:
        changed[at] = byte
    return bytes(changed[: draw(st.just(len(changed)) | st.integers(0, len(changed)))])


@quick
@given(st.sampled_from(STORES).flatmap(corrupt))
def test_corrupt_java_keystore_is_read_or_rejected_cleanly(data: bytes) -> None:
    with contextlib.suppress(jks.Corrupt):
        jks.read(data, None)


@quick
@given(corrupt(jks.read(STORES[0], None).keys[0].protected))
def test_corrupt_jks_private_key_is_read_or_rejected_cleanly(protected: bytes) -> None:
    with contextlib.suppress(jks.Corrupt, jks.WrongPassword):
        jks.private_key(jks.Key(protected, ()), "pencil2")


PIECES = st.sampled_from(
    ["KafkaClient", "{", "}", ";", "=", '"', "'", "\\", "\n", " ", "//", "/*", "*/", "a", "x.PlainLoginModule"]
)


@quick
@given(st.lists(PIECES | st.characters(max_codepoint=255), max_size=40).map("".join))
def test_jaas_parser_accepts_arbitrary_text_without_raising(text: str) -> None:
    assert isinstance(jaas.options(text), dict)
    entry = jaas.entry(text, "PLAIN", "KafkaClient")
    assert entry is None or entry.endswith(";")


SCRAM_PARTS = st.lists(
    st.sampled_from(
        ["r=mine", "r=mineyours", "s=AAAA", "s=A", "s=", "i=4096", "i=-1", "i=", "v=AAAA", "e=x", ",", "\0"]
    )
    | st.text(max_size=5),
    max_size=5,
)


@quick
@given(SCRAM_PARTS.map(lambda parts: ",".join(parts).encode()) | st.binary(max_size=20), st.binary(max_size=20))
def test_scram_client_rejects_arbitrary_server_messages(first: bytes, last: bytes) -> None:
    talk = scram.client("sha256", "ann", "secret", lambda: "mine")
    next(talk)
    with contextlib.suppress(SecurityError):
        talk.send(first)
        talk.send(last)
        pytest.fail("a broker that does not know the password is trusted")


@quick
@given(st.dictionaries(st.sampled_from(["access_token", "id_token", "expires_in", "x"]), JSON) | JSON)
def test_arbitrary_token_endpoint_response_is_parsed_or_rejected(response: Any) -> None:
    endpoint = TokenEndpoint("http://login", {})
    with contextlib.suppress(SecurityError):
        assert endpoint._parsed(json.dumps(response).encode()).text


@quick
@given(st.text(string.ascii_letters + "._-=", max_size=20) | st.text(max_size=10), JSON)
def test_arbitrary_token_is_parsed_or_raises_value_error(text: str, claims: Any) -> None:
    body = base64.urlsafe_b64encode(json.dumps(claims).encode()).decode()
    for token in (text, f"e30.{body}.", f"e30.{text}.{text}"):
        assert parse_token(token).text == token.strip()
        with contextlib.suppress(ValueError):
            assert isinstance(web_token.read(token).claims, dict)


@quick
@given(st.binary(max_size=30) | st.text("n,a=\x01 Bearer", max_size=30).map(str.encode))
def test_arbitrary_oauthbearer_message_is_parsed_or_rejected(message: bytes) -> None:
    with contextlib.suppress(scram.AuthenticationFailed):
        assert oauthbearer.parse_credentials(message).token


@pytest.mark.parametrize("text", ["[" * 100_000, '{"a":' * 100_000, "1" * 5000, '{"a": NaN}', "", "\x00"])
def test_invalid_or_oversized_json_raises_value_error(text: str) -> None:
    with pytest.raises(ValueError, match=r"."):
        web_token.json_object(text)


@pytest.mark.parametrize(
    "piece", ["aa", "a{", '""', "a=", "/*", "a ", '\\"', "x;", pytest.param("a=/* # ", marks=pytest.mark.long)]
)
@pytest.mark.slow
def test_parsing_jaas_takes_linear_time(piece: str) -> None:
    """A regular expression that backtracks would not finish on this input."""
    text = piece * 150_000
    tracemalloc.start()
    jaas.options(text)
    jaas.is_well_formed(f"x required {text}")
    jaas.entry(text, "PLAIN", "KafkaClient")
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    assert peak < 100 * len(text)
