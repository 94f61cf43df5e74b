"""The names of quotas, and of the parts of the entities that have them.

Source: KIP-546 (users, clients), KIP-599 (controller_mutation_rate), KIP-612 (connection_creation_rate).
"""

USER, CLIENT_ID, IP = "user", "client-id", "ip"
TYPES = (CLIENT_ID, USER, IP)  # in the order in which Kafka lists the parts of an entity

PRODUCER_BYTE_RATE = "producer_byte_rate"
CONSUMER_BYTE_RATE = "consumer_byte_rate"
REQUEST_PERCENTAGE = "request_percentage"
CONTROLLER_MUTATION_RATE = "controller_mutation_rate"
CONNECTION_CREATION_RATE = "connection_creation_rate"

# The Java type and maximum of each integer quota; None for a quota that may be fractional.
OF_CLIENTS = {
    PRODUCER_BYTE_RATE: ("LONG", 2**63 - 1),
    CONSUMER_BYTE_RATE: ("LONG", 2**63 - 1),
    REQUEST_PERCENTAGE: None,
    CONTROLLER_MUTATION_RATE: None,
}
OF_ADDRESSES = {CONNECTION_CREATION_RATE: ("INT", 2**31 - 1)}
