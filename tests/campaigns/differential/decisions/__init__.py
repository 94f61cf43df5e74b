"""Compares the decisions of the controller and the group coordinator with those of Apache Kafka's own classes."""
