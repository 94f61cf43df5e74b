"""The records of Kafka's internal topics and of the metadata log, as Kafka's tools print them."""
