"""kcli broker-api-versions: show which requests each broker supports (bin/kafka-broker-api-versions.sh).

The exit code is 1 if a broker does not respond, where Kafka's tool exits with 0.
"""

import click

from kcli.brokers.api_versions import report_api_versions
from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.errors import Unreachable, UsageError
from kcli.report import Report

PURPOSE = "This tool helps to retrieve broker version information."
EXAMPLES = """
    kcli broker-api-versions
    kcli broker-api-versions --bootstrap-server localhost:9092 --output json
"""


@click.command(cls=options.Tool, examples=EXAMPLES, kafka=options.KafkaTool(wait_ms=0))
@options.connection(opened=False)
@options.output
@options.as_typed
def command(connection: Connection, given: options.GivenOptions) -> Report:
    """Show the API versions that each broker supports, and those that Apache Kafka's clients would use."""
    try:
        with options.open_admin(connection) as admin:
            return report_api_versions(admin, admin.describe_cluster().brokers)
    except Unreachable as unreachable:
        if given.arguments:
            raise
        # Without arguments, Kafka's tool always prints its description.
        advice = f"{unreachable.message}: specify a broker with --bootstrap-server HOST:PORT."
        raise UsageError(PURPOSE, advice) from unreachable
