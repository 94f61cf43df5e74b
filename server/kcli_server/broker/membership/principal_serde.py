"""Serializes the principal with which a broker identifies a client to the controller in a forwarded request.

An int16 version, then DefaultPrincipalData. Source: KIP-590; the schema of Kafka 4.3.
"""

from dataclasses import dataclass
from struct import Struct

from kcli_protocol.buffers import Buffer
from kcli_protocol.codec import decoder, encoder
from kcli_protocol.schema import Struct as Schema
from kcli_protocol.schema_text import parse

ANONYMOUS = "User:ANONYMOUS"
VERSION = Struct(">h")


@dataclass(slots=True)
class Principal:
    type: str = "User"
    name: str = "ANONYMOUS"
    token_authenticated: bool = False


SCHEMA: Schema = parse(
    "DefaultPrincipalData", "type compact string, name compact string, token_authenticated bool, <tags>", Principal
)


def encode(principal: str) -> bytes:
    """Serialize a principal of the form `Type:name`."""
    kind, _, name = principal.partition(":")
    out = bytearray(VERSION.pack(0))
    encoder(SCHEMA)(Principal(kind, name), out)
    return bytes(out)


def decode(data: Buffer) -> str:
    """Deserialize a principal to the form `Type:name`. Raises Malformed."""
    principal, _ = decoder(SCHEMA)(data, VERSION.size)
    return f"{principal.type}:{principal.name}"
