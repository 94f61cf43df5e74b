"""The entities to which quotas apply, and SCRAM credentials."""

from typing import NamedTuple

USER, CLIENT, IP = "user", "client-id", "ip"  # in the order of Kafka's output

# The parts of an entity, in that order: (USER, "ann"), or (USER, None) for the default user quota.
Entity = tuple[tuple[str, str | None], ...]

CLIENT_QUOTAS = frozenset(
    {"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}
)
IP_QUOTAS = frozenset({"connection_creation_rate"})


class Scram(NamedTuple):
    """A SCRAM credential as a broker describes it. The mechanism is SCRAM-SHA-256 or SCRAM-SHA-512."""

    mechanism: str
    iterations: int


class NewScram(NamedTuple):
    """A SCRAM credential to set. It contains the salted hash of the password, not the password."""

    mechanism: str
    iterations: int
    salt: bytes
    salted_password: bytes
