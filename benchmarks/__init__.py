"""Benchmarks that compare kcli with Apache Kafka: `make bench`."""
