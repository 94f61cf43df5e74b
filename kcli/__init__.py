"""kcli: Apache Kafka's bin tools as one fast command.

PYTEST_DONT_REWRITE: pytest imports this package before `kcli.pytest_plugin` can exempt it.
"""

__version__ = "2.0.0"
KAFKA_VERSION = "4.4.0"  # the release whose tools, messages and protocol kcli matches


def version_line() -> str:
    """Return the output of `kcli --version`. Scripts parse it by word position, so new words belong at the end."""
    return f"kcli {__version__} (Kafka {KAFKA_VERSION} tools)"
