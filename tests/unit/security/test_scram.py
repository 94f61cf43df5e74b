"""SASL/SCRAM, checked against the examples in the RFCs."""

import base64
import hashlib
import hmac
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import pytest

from kcli_security import jaas, sasl_client, scram
from kcli_security.security_error import SecurityError


def scripted(algorithm: str, nonce: str) -> scram.Conversation:
    return scram.client(algorithm, "user", "pencil", lambda: nonce)


def test_scram_messages_equal_the_example_of_the_rfc() -> None:
    """RFC 7677, section 3"""
    conversation = scripted("sha256", "rOprNGfwEbeRWgbNEkqO")
    assert next(conversation) == b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO"
    nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
    client_final = conversation.send(f"r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096".encode())
    assert client_final == f"c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=".encode()
    with pytest.raises(StopIteration):
        conversation.send(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")


@pytest.mark.parametrize(
    "server_first",
    [
        "r=other,s=AAAA,i=4096",
        "r=mine,s=AAAA,i=4096",
        "r=mine-yours,s=AAAA",
        "r=mine-yours,s=AAAA,i=4095",
        "r=mine-yours,s=AAAA,i=99999999",
        "e=unknown-user",
        "r=mine-yours,s=A,i=4096",
        "r=mine-yours,s=AAAA,i=many",
        f"r=mine-yours,s=AAAA,i={'9' * 5000}",
    ],
)
def test_scram_client_rejects_an_invalid_server_first_message(server_first: str) -> None:
    conversation = scripted("sha512", "mine")
    next(conversation)
    with pytest.raises(SecurityError, match="SCRAM"):
        conversation.send(server_first.encode())


def test_scram_client_derives_its_keys_once_for_each_password_and_salt() -> None:
    def proof(algorithm: str, password: str, parameters: str) -> bytes:
        conversation = scram.client(algorithm, "user", password, lambda: "mine")
        next(conversation)
        return conversation.send(f"r=mine-yours,{parameters}".encode())

    logins = [
        ("sha256", "crayon", "s=AAAA,i=4096"),
        ("sha512", "crayon", "s=AAAA,i=4096"),
        ("sha256", "chalk", "s=AAAA,i=4096"),
        ("sha256", "crayon", "s=BBBB,i=4096"),
        ("sha256", "crayon", "s=AAAA,i=4097"),
    ]
    with mock.patch("hashlib.pbkdf2_hmac", wraps=hashlib.pbkdf2_hmac) as derive, ThreadPoolExecutor(4) as threads:
        proofs = {*threads.map(lambda login: proof(*login), sorted(logins * 4))}
    assert derive.call_count == len(proofs) == len(logins)


def test_scram_client_rejects_a_wrong_server_signature() -> None:
    conversation = scripted("sha256", "mine")
    next(conversation)
    conversation.send(b"r=mine-yours,s=AAAA,i=4096")
    with pytest.raises(SecurityError, match="could not prove"):
        conversation.send(b"v=" + base64.b64encode(bytes(32)))


def test_special_characters_in_user_names_are_escaped() -> None:
    assert next(scram.client("sha256", "a=b,c", "", lambda: "x")) == b"n,,n=a=3Db=2Cc,r=x"


def test_delegation_token_authentication_sends_tokenauth_extension() -> None:
    """KIP-48: an extension of the first message, which the proof covers."""
    entry = 'ScramLoginModule required username="token" password="hmac" tokenauth="true";'
    first_message = next(sasl_client.conversation("SCRAM-SHA-256", jaas.options(entry), {}, "broker"))
    assert first_message.startswith(b"n,,n=token,r=")
    assert first_message.endswith(b",tokenauth=true")


SALT, ROUNDS = b"salt", 4096


def stored_credential(algorithm: str) -> scram.Credential:
    return scram.credential(algorithm, SALT, hashlib.pbkdf2_hmac(algorithm, b"pencil", SALT, ROUNDS), ROUNDS)


@pytest.mark.parametrize("algorithm", ["sha256", "sha512"])
def test_client_and_server_complete_scram_authentication(algorithm: str) -> None:
    conversation = scram.client(algorithm, "a=b,c", "pencil", lambda: "mine")
    challenge = scram.challenge(
        algorithm, next(conversation), lambda name, token: stored_credential(algorithm), "yours"
    )
    assert challenge.user == "a=b,c"
    with pytest.raises(StopIteration):
        conversation.send(challenge.verify(conversation.send(challenge.server_first)))


def test_tokenauth_extension_looks_up_a_delegation_token_credential() -> None:
    lookups = dict[str, bool]()
    scram.challenge(
        "sha256",
        b"n,,n=id,r=b,tokenauth=true",
        lambda *name: lookups.update([name]) or stored_credential("sha256"),
        "x",
    )
    assert lookups == {"id": True}


def last_message(challenge: scram.Challenge, without_proof: str) -> bytes:
    """Build a client-final message from `without_proof`, with a valid proof of the password."""
    first = f"n=user,r=mine,{challenge.server_first.decode()},{without_proof}".encode()
    salted = hashlib.pbkdf2_hmac("sha256", b"pencil", SALT, ROUNDS)
    client_key = hmac.digest(salted, b"Client Key", "sha256")
    signature = hmac.digest(hashlib.sha256(client_key).digest(), first, "sha256")
    proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
    return f"{without_proof},p={base64.b64encode(proof).decode()}".encode()


@pytest.mark.parametrize(
    ("without_proof", "complaint"),
    [
        ("c=biws,r=mineyours", None),
        ("c=biws,r=minemineyours", "repeats its nonce, as librdkafka before 2.6.1 does: upgrade the client"),
        (
            "c=biws,r=other",
            "the password of 'user' is correct, but the final message belongs to another authentication exchange",
        ),
        ("c=eSws,r=mineyours", "belongs to another authentication exchange"),
    ],
)
def test_malformed_client_final_is_not_reported_as_a_wrong_password(without_proof: str, complaint: str | None) -> None:
    challenge = scram.challenge("sha256", b"n,,n=user,r=mine", lambda name, token: stored_credential("sha256"), "yours")
    message = last_message(challenge, without_proof)
    if complaint is None:
        assert challenge.verify(message).startswith(b"v=")
    else:
        with pytest.raises(scram.AuthenticationFailed, match=complaint):
            challenge.verify(message)


def test_scram_server_rejects_a_wrong_password() -> None:
    conversation = scram.client("sha256", "user", "pen", lambda: "mine")
    challenge = scram.challenge("sha256", next(conversation), lambda name, token: stored_credential("sha256"), "yours")
    with pytest.raises(scram.AuthenticationFailed, match="wrong username or password for 'user'"):
        challenge.verify(conversation.send(challenge.server_first))


@pytest.mark.parametrize(
    "said",
    [b"", b"\xff", b"y,,n=a,r=b", b"p=tls-unique,,n=a,r=b", b"n,,r=b", b"n,,n=a", b"n,a=root,n=a,r=b",
     b"n,,m=x,n=a,r=b"],
)  # fmt: skip
def test_invalid_client_first_message_is_rejected(said: bytes) -> None:
    with pytest.raises(scram.AuthenticationFailed):
        scram.challenge("sha256", said, lambda name, token: stored_credential("sha256"), "yours")


@pytest.mark.parametrize("said", [b"", b"\xff", b"c=biws,r=mineyours", b"c=biws,r=mineyours,p=", b"c=,r=,p=\xc3\xa4"])
def test_client_final_message_without_a_proof_is_rejected(said: bytes) -> None:
    challenge = scram.challenge("sha256", b"n,,n=a,r=mine", lambda name, token: stored_credential("sha256"), "yours")
    with pytest.raises(scram.AuthenticationFailed):
        challenge.verify(said)
