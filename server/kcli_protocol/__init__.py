"""Kafka's protocol, shared by client and broker: messages, frames, record batches, error codes, SASL, .properties."""
