"""kcli jmx: query a node's metrics, once or at an interval."""

import time

from kcli.brokers.plan import jmx as plan
from kcli.client.admin import metrics_listener
from kcli.client.admin.metrics_listener import Beans, NoMetrics
from kcli.client.connection import Connection
from kcli.client.connection.routes import Route
from kcli.client.model import ConfigResource
from kcli.clock import wall_clock_ms
from kcli.command_line import options
from kcli.commands.jmx import render
from kcli.errors import SUCCESS, BrokerError, Failure, Unreachable
from kcli.perf.java_dates import format_local_time
from kcli.polling import Polling
from kcli.printing import print_message, print_stream

ALL_BEANS = "*:*"
WAIT_TIMEOUT_S = 10
RETRY_INTERVAL_S = 0.1


def sample_metrics(
    connection: Connection,
    jmx_url: str | None,
    node: int | None,
    object_name: tuple[str, ...],
    *,
    attributes: str | None,
    one_time: str,
    reporting_interval: int,
    report_format: str,
    date_format: str | None,
    wait: bool,
) -> int:
    address = _find_address(connection, node) if jmx_url is None else plan.parse_jmx_url(jmx_url)
    if connection.pin and connection.pin.stored_advice:  # only a broker can confirm the context's cluster id
        with options.open_admin(connection) as admin:
            admin.cluster_id()
    route = connection.route
    names = object_name or (ALL_BEANS,)
    attribute_names = None if attributes is None else attributes.split(",")
    beans = _wait_for_all(route, address, names) if wait else _query(route, address, names)
    if not beans:
        raise Failure(f"No matched attributes for the queried objects [{', '.join(names)}].")
    values = render.attributes(beans, attribute_names)
    keys = list(values)
    if not keys:
        return SUCCESS
    if report_format not in render.FORMATS[1:]:
        print_stream(render.header(keys), nl=False)
    once = one_time == "true" or reporting_interval < 0
    while True:
        now_ms = wall_clock_ms()
        time_text = str(now_ms) if date_format is None else format_local_time(now_ms, date_format)
        print_stream(render.row(time_text, {key: values.get(key, "") for key in keys}, report_format), nl=False)
        if once:
            return SUCCESS
        time.sleep(reporting_interval / 1000)
        values = render.attributes(_query(route, address, names), attribute_names)


def _find_address(connection: Connection, node: int | None) -> plan.JmxAddress:
    """The address of the broker's metrics.listener."""
    with options.open_admin(connection) as admin:
        brokers = admin.describe_cluster().brokers
        broker = plan.choose_broker(brokers, node)
        if node is None and len(brokers) > 1:
            print_message(f"This is broker {broker.id} of {len(brokers)}. For another one: --node ID")
        resource = ConfigResource("broker", str(broker.id))
        configs = admin.describe_configs([resource], [plan.LISTENER])[resource]
    if isinstance(configs, BrokerError):
        raise configs
    return plan.metrics_address(broker, {config.name: config.value for config in configs})


def _query(route: Route, address: plan.JmxAddress, names: tuple[str, ...]) -> Beans:
    try:
        return metrics_listener.beans(route, address.host, address.port, names)
    except NoMetrics as e:
        raise Failure(f"{e.message}: only Java programs can read Apache Kafka's JMX metrics", plan.ALTERNATIVES) from e


def _wait_for_all(route: Route, address: plan.JmxAddress, names: tuple[str, ...]) -> Beans:
    """Query until every name matches an MBean, for at most WAIT_TIMEOUT_S."""
    polling = Polling(WAIT_TIMEOUT_S, RETRY_INTERVAL_S)
    while True:
        is_late = polling.has_timed_out()
        try:
            beans_by_name = [_query(route, address, (name,)) for name in names]
            if all(beans_by_name) or is_late:
                return [bean for beans in beans_by_name for bean in beans]
        except Unreachable:
            if is_late:
                raise
        polling.pause()
