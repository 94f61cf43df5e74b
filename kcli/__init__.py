"""kcli: Apache Kafka's bin tools as one fast command.

PYTEST_DONT_REWRITE: pytest imports this package before `kcli.pytest_plugin` can exempt it.
"""

__version__ = "3.1.0"
KAFKA_VERSION = "4.4.0"  # the release whose tools, messages and protocol kcli matches


def version_output() -> tuple[str, str]:
    """Return the line of `kcli --version`, and its notice for standard error, which is usually empty.

    Scripts parse the line by word position, so new words belong at the end.
    """
    from kcli_protocol import kernels

    line = f"kcli {__version__} (Kafka {KAFKA_VERSION} tools)"
    if kernels.are_compiled():
        return line, ""
    return f"{line} [interpreted kernels]", f"{kernels.INTERPRETED}\n{kernels.HOW_TO_COMPILE}"
