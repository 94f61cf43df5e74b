"""A Kafka client library: `admin`, `producer` and `consumer`, and the layers below them."""
