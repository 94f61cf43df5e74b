"""Expired delegation tokens in the controller."""

import pytest

from kcli_protocol.errors import Rejected
from kcli_server.metadata.controller import delegation_tokens
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import DelegationTokenRecord, RemoveDelegationTokenRecord

TERMS = delegation_tokens.TokenLifetimes("secret", 1_000_000, 100_000)
ANN = "User:ann"


def test_an_expired_token_can_be_removed_but_not_renewed() -> None:
    """Like Apache Kafka, the controller returns the current time when a token is removed."""
    record = DelegationTokenRecord(ANN, ANN, (), 0, 1_000, 1_000, "t")
    image = apply_records(Image(), (record,))
    shown = delegation_tokens.token_hmac(TERMS.key(), "t")
    removal = delegation_tokens.expire_token(image, TERMS, ANN, shown, -1, 5_000)
    assert (removal.records, removal.response) == ((RemoveDelegationTokenRecord("t"),), 5_000)
    for again in (delegation_tokens.expire_token, delegation_tokens.renew_token):
        with pytest.raises(Rejected, match="EXPIRED"):
            again(image, TERMS, ANN, shown, 10, 5_000)
