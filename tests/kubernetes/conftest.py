"""All tests share two clusters with the same names. The second starts only if a test needs it."""

from collections.abc import Iterator

import pytest

from tests.kubernetes import programs
from tests.kubernetes.strimzi import Kafka, running_kafka


@pytest.fixture(scope="session")
def kafka(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Kafka]:
    programs.install()
    with running_kafka(tmp_path_factory.mktemp("kafka"), broker_count=3) as running:
        yield running


@pytest.fixture(scope="session")
def namesake(tmp_path_factory: pytest.TempPathFactory, kafka: Kafka) -> Iterator[Kafka]:
    with running_kafka(tmp_path_factory.mktemp("namesake"), broker_count=1) as running:
        yield running
