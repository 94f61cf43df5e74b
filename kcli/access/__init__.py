"""Access control: the brokers' authorizer, principals, permissions and passwords."""
