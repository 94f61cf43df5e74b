"""kcli: Apache Kafka's bin tools as one fast command."""

__version__ = "0.4.0"
KAFKA_VERSION = "4.4.0"  # whose tools, words and protocol these are
