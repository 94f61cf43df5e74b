"""kcli: Apache Kafka's bin tools as one fast command.

PYTEST_DONT_REWRITE: pytest imports this package before `kcli.pytest_plugin` can exempt it.
"""

__version__ = "0.8.0"
KAFKA_VERSION = "4.4.0"  # the release whose tools, messages and protocol kcli matches


def version_line() -> str:
    """Return the output of `kcli --version`. Scripts parse it by word position, so new words belong at the end."""
    from importlib.util import find_spec  # not for every start

    build = "compiled" if find_spec("kcli_protocol.compiled__mypyc") else "pure Python"  # see hatch_build.py
    return f"kcli {__version__} (Kafka {KAFKA_VERSION} tools) [{build}]"
