"""kcli: Apache Kafka's bin tools as one fast command.

PYTEST_DONT_REWRITE: pytest imports this package before `kcli.pytest_plugin` can exempt it.
"""

__version__ = "0.4.0"
KAFKA_VERSION = "4.4.0"  # whose tools, words and protocol these are
