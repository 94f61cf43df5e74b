"""kcli docker-wrapper: the commands that the container image's scripts call (kafka.docker.KafkaDockerWrapper).

docs/guides/containers.md describes the image.

Kafka's class has a separate command line, which users' entry points call through kafka-run-class.sh. So it is a command
here, too, but is not listed in the help.
"""

import click

from kcli.command_line import argparse4j
from kcli.commands.docker_wrapper.configuration import configure, properties, setup
from kcli.commands.docker_wrapper.health_check import health


@click.group(
    cls=argparse4j.ToolGroup,
    commands=[configure, properties, setup, health],
    examples="kcli docker-wrapper health",
    abbreviated=("setup",),
)
def command() -> None:
    """Configure a node from the environment variables of a container."""
