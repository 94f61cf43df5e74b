"""The brokers of a cluster: their list, their releases, their API versions and their features."""
