"""The list of brokers, and the view of one broker with its partitions."""
