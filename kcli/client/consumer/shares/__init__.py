"""Members of share groups (KIP-932): they read records that the brokers hand out one by one, and acknowledge each."""
