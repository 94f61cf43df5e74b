"""TLS and SASL for clients and servers: keystores, TLS contexts, and authentication messages."""
