"""Apache Kafka itself, and what was recorded from it for comparison."""
