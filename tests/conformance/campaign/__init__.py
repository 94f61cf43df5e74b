"""The checks that `make conformance` runs: with Apache Kafka, with other clients, and with earlier releases."""
