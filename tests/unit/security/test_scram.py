"""SASL's mechanisms, held against the standards' own examples."""

import base64
import hashlib
import hmac

import pytest

from kcli_security import jaas, login, scram
from kcli_security.security_error import SecurityError


def scripted(algorithm: str, nonce: str) -> scram.Conversation:
    return scram.client(algorithm, "user", "pencil", lambda: nonce)


def test_scram_messages_equal_the_example_of_the_rfc() -> None:
    """RFC 7677, section 3"""
    talk = scripted("sha256", "rOprNGfwEbeRWgbNEkqO")
    assert next(talk) == b"n,,n=user,r=rOprNGfwEbeRWgbNEkqO"
    nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
    said = talk.send(f"r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096".encode())
    assert said == f"c=biws,r={nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=".encode()
    with pytest.raises(StopIteration):
        talk.send(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")


@pytest.mark.parametrize(
    "answer",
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
def test_a_client_refuses_an_invalid_response(answer: str) -> None:
    talk = scripted("sha512", "mine")
    next(talk)
    with pytest.raises(SecurityError, match="SCRAM"):
        talk.send(answer.encode())


def test_a_client_does_not_trust_a_broker_without_the_password() -> None:
    talk = scripted("sha256", "mine")
    next(talk)
    talk.send(b"r=mine-yours,s=AAAA,i=4096")
    with pytest.raises(SecurityError, match="could not prove"):
        talk.send(b"v=" + base64.b64encode(bytes(32)))


def test_special_characters_in_user_names_are_escaped() -> None:
    assert next(scram.client("sha256", "a=b,c", "", lambda: "x")) == b"n,,n=a=3Db=2Cc,r=x"


def test_a_log_in_with_a_delegation_token_is_marked() -> None:
    """KIP-48: an extension of the first message, which the proof covers."""
    entry = 'ScramLoginModule required username="token" password="hmac" tokenauth="true";'
    first_message = next(login.conversation("SCRAM-SHA-256", jaas.options(entry), {}, "broker"))
    assert first_message.startswith(b"n,,n=token,r=")
    assert first_message.endswith(b",tokenauth=true")


SALT, ROUNDS = b"salt", 4096


def kept(algorithm: str) -> scram.Credential:
    return scram.credential(algorithm, SALT, hashlib.pbkdf2_hmac(algorithm, b"pencil", SALT, ROUNDS), ROUNDS)


@pytest.mark.parametrize("algorithm", ["sha256", "sha512"])
def test_client_and_server_complete_a_log_in(algorithm: str) -> None:
    talk = scram.client(algorithm, "a=b,c", "pencil", lambda: "mine")
    challenge = scram.challenge(algorithm, next(talk), lambda name, token: kept(algorithm), "yours")
    assert challenge.user == "a=b,c"
    with pytest.raises(StopIteration):
        talk.send(challenge.verify(talk.send(challenge.answer)))


def test_the_credential_of_a_delegation_token_is_requested() -> None:
    asked = dict[str, bool]()
    scram.challenge("sha256", b"n,,n=id,r=b,tokenauth=true", lambda *name: asked.update([name]) or kept("sha256"), "x")
    assert asked == {"id": True}


def last_message(asked: scram.Challenge, without_proof: str) -> bytes:
    """What a client that knows the password says last, in its own words."""
    first = f"n=user,r=mine,{asked.answer.decode()},{without_proof}".encode()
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
def test_other_errors_are_not_reported_as_a_wrong_password(without_proof: str, complaint: str | None) -> None:
    challenge = scram.challenge("sha256", b"n,,n=user,r=mine", lambda name, token: kept("sha256"), "yours")
    message = last_message(challenge, without_proof)
    if complaint is None:
        assert challenge.verify(message).startswith(b"v=")
    else:
        with pytest.raises(scram.LoginRefused, match=complaint):
            challenge.verify(message)


def test_a_wrong_password_is_refused() -> None:
    talk = scram.client("sha256", "user", "pen", lambda: "mine")
    challenge = scram.challenge("sha256", next(talk), lambda name, token: kept("sha256"), "yours")
    with pytest.raises(scram.LoginRefused, match="wrong username or password for 'user'"):
        challenge.verify(talk.send(challenge.answer))


@pytest.mark.parametrize(
    "said",
    [b"", b"\xff", b"y,,n=a,r=b", b"p=tls-unique,,n=a,r=b", b"n,,r=b", b"n,,n=a", b"n,a=root,n=a,r=b",
     b"n,,m=x,n=a,r=b"],
)  # fmt: skip
def test_an_invalid_first_message_is_refused(said: bytes) -> None:
    with pytest.raises(scram.LoginRefused):
        scram.challenge("sha256", said, lambda name, token: kept("sha256"), "yours")


@pytest.mark.parametrize("said", [b"", b"\xff", b"c=biws,r=mineyours", b"c=biws,r=mineyours,p=", b"c=,r=,p=\xc3\xa4"])
def test_a_last_message_without_a_proof_is_refused(said: bytes) -> None:
    challenge = scram.challenge("sha256", b"n,,n=a,r=mine", lambda name, token: kept("sha256"), "yours")
    with pytest.raises(scram.LoginRefused):
        challenge.verify(said)
