"""The producer: it collects records in batches, and keeps several requests in flight."""
