"""kcli jmx: print the metrics of a node by the names of its MBeans (bin/kafka-jmx.sh).

A kcli node serves its metrics on its metrics.listener. Without --jmx-url, that address is looked up in the cluster.
"""

import click

from kcli.client.connection import Connection
from kcli.command_line import options
from kcli.command_line.option_types import Duration, ListOf
from kcli.command_line.options import GivenOptions
from kcli.commands.jmx import render
from kcli.commands.jmx.sampling import sample_metrics
from kcli.errors import UsageError

EXAMPLES = """
    kcli jmx --object-name kafka.server:type=ReplicaManager,name=LeaderCount --one-time
    kcli jmx --object-name 'kafka.server:type=BrokerTopicMetrics,*' --attributes Count --reporting-interval 1000
    kcli jmx --node 2 --object-name 'kafka.server:type=raft-metrics' --one-time --report-format properties
"""


def check_options(given: GivenOptions) -> None:
    """Reject the options for JMX TLS and authentication, which a broker's metrics.listener does not support.

    Also reject --jmx-url combined with --node or --bootstrap-server.
    """
    given.forbid("jmx-url", "node", "bootstrap-server")
    if "true" in given.values("jmx-ssl-enable"):
        raise UsageError("A metrics.listener has no TLS", "Bind it to localhost, behind a TLS proxy.")
    if given.has("jmx-auth-prop"):
        raise UsageError("A metrics.listener has no authentication", "Omit --jmx-auth-prop.")


@click.command(cls=options.Tool, check=check_options, examples=EXAMPLES)
@click.option("--jmx-url", metavar="URL", help="service:jmx:rmi:///jndi/rmi://HOST:PORT/jmxrmi of a metrics.listener.")
@click.option("--node", type=options.INT, metavar="ID", help="The broker to query. Default: the first.")
@click.option(
    "--object-name",
    metavar="NAME",
    multiple=True,
    help="The names of MBeans, with * and ? as wildcards; repeatable. Default: all.",
)
@click.option("--attributes", type=ListOf("NAME"), help="Only these attributes. Default: all.")
@click.option(
    "--one-time",
    cls=options.OptionalValue,
    bare="true",
    type=click.Choice(["true", "false"]),
    default="false",
    help="Print the metrics once and exit.",
)
@click.option(
    "--reporting-interval",
    type=Duration("ms"),
    default=2000,
    help="The interval between reports; -1: only one. Default: 2000.",
)
@click.option("--report-format", metavar="FORMAT", default="original", help=f"{', '.join(render.FORMATS)}.")
@click.option(
    "--date-format", metavar="FORMAT", help="The format of times, as Java's SimpleDateFormat. Default: milliseconds."
)
@click.option("--wait", is_flag=True, help="Wait until all objects exist.")
@click.option(
    "--jmx-ssl-enable",
    cls=options.OptionalValue,
    bare="true",
    type=click.Choice(["true", "false"]),
    default="false",
    help="Not supported: a metrics.listener has no TLS.",
)
@click.option(
    "--jmx-auth-prop", metavar="USER=PASSWORD", help="Not supported: a metrics.listener has no authentication."
)
@options.connection(opened=False)
def command(
    connection: Connection,
    jmx_url: str | None,
    node: int | None,
    object_name: tuple[str, ...],
    attributes: str | None,
    one_time: str,
    reporting_interval: int,
    report_format: str,
    date_format: str | None,
    wait: bool,
    jmx_ssl_enable: str,
    jmx_auth_prop: None,
) -> int:
    """Print the metrics of a node under Apache Kafka's names.

    This works only with kcli's nodes, because reading Apache Kafka's JMX metrics requires a JVM.
    """
    return sample_metrics(
        connection,
        jmx_url,
        node,
        object_name,
        attributes=attributes,
        one_time=one_time,
        reporting_interval=reporting_interval,
        report_format=report_format,
        date_format=date_format,
        wait=wait,
    )
