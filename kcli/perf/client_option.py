"""--client: the client library that a performance test measures."""

import click

KCLI = "kcli"
KAFKA_PYTHON = "kafka-python"

client_option = click.option(
    "--client",
    type=click.Choice([KCLI, KAFKA_PYTHON]),
    default=KCLI,
    help=f"The client library to measure. Default: {KCLI}.",
)
