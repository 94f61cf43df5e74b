"""Helpers that kafka-python's producer run and consumer run share."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from kafka import KafkaConsumer, KafkaProducer
from kafka.errors import KafkaError

from kcli.client.connection import Connection
from kcli.client.pipeline.client_configs import NetworkConfig
from kcli.client.pipeline.network import Network
from kcli.errors import Failure
from kcli.perf.producer_run import wait_for_topics


def check_cluster(
    connection: Connection, topics: Sequence[str], *, create: bool, notice: Callable[[str], None]
) -> None:
    """Raise Failure unless kcli's client can connect and finds the topics. With `create`, brokers may create them."""
    with Network(connection, NetworkConfig.of(connection.configs), notice=notice) as network:
        network.start()
        wait_for_topics(network, topics, create=create)


def error_text(error: BaseException) -> str:
    return f"kafka-python: {error}"


@contextmanager
def errors_as_failures() -> Iterator[None]:
    try:
        yield
    except KafkaError as error:
        raise Failure(error_text(error)) from error


def client_metrics(client: KafkaProducer | KafkaConsumer) -> dict[str, float]:
    """The client's metrics, with names in Kafka's format."""
    tags = f"{{client-id={client.config['client_id']}}}"
    return {
        f"{group}:{name}:{tags}": float(value)
        for group, values in client.metrics().items()
        for name, value in values.items()
    }
