"""The active controller's runtime: it makes decisions through `metadata.controller`, and monitors the brokers."""
