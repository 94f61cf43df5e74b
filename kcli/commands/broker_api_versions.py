"""kcli broker-api-versions: show which requests each broker supports (bin/kafka-broker-api-versions.sh).

The exit code is 1 if a broker does not respond, where Kafka's tool exits with 0.
"""

from typing import Any

import click

from kcli.brokers.api_versions import report_api_versions
from kcli.client.admin import Admin
from kcli.command_line import options
from kcli.errors import Unreachable, UsageError
from kcli.report import Report

PURPOSE = "This tool helps to retrieve broker version information."
# This is a key in click's context.
NO_ARGUMENTS = "kcli.broker-api-versions.no-arguments"
EXAMPLES = """
    kcli broker-api-versions
    kcli broker-api-versions --bootstrap-server localhost:9092 --output json
"""


class _Tool(options.Tool):
    """The broker-api-versions command. Without arguments, it prints its description only if no cluster is reachable.

    Kafka's tool always does.
    """

    def make_context(
        self, info_name: str | None, args: list[str], parent: click.Context | None = None, **extra: Any
    ) -> click.Context:
        # Making the context consumes the arguments.
        no_arguments = not args
        context = super().make_context(info_name, args, parent, **extra)
        context.meta[NO_ARGUMENTS] = no_arguments
        return context

    def invoke(self, ctx: click.Context) -> Any:
        try:
            return super().invoke(ctx)
        except Unreachable as unreachable:
            if not ctx.meta[NO_ARGUMENTS]:
                raise
            raise UsageError(
                PURPOSE, f"{unreachable.message}: specify a broker with --bootstrap-server HOST:PORT."
            ) from unreachable


@click.command(cls=_Tool, examples=EXAMPLES)
@options.connection
@options.output
def command(admin: Admin) -> Report:
    """Show the API versions that each broker supports, and those that Apache Kafka's clients would use."""
    return report_api_versions(admin, admin.describe_cluster().brokers)
