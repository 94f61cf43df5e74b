"""How a broker validates dynamic changes to its configs.

More of Kafka's error messages are in tests/golden/questions.
"""

import pytest

from kcli_protocol.errors import Rejected
from kcli_server import config
from kcli_server.config import NodeConfig
from kcli_server.metadata import reconfiguration_checks
from kcli_server.metadata.configs_lookup import broker_configs
from kcli_server.metadata.metadata_records import ConfigRecord
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.random_controller import RandomController

FILE = """
process.roles=broker
node.id=1
controller.quorum.voters=2@localhost:9093
listeners=PLAINTEXT://localhost:9092
controller.listener.names=CONTROLLER
log.dirs=/a,/b
num.io.threads=16
"""


@pytest.fixture
def node() -> NodeConfig:
    return config.load(FILE, "server.properties")


def rejection(node: NodeConfig, controller: RandomController, name: str, **changes: str) -> str | None:
    configs = {key.replace("_", "."): value for key, value in changes.items()}
    try:
        reconfiguration_checks.check_reconfiguration(node, controller.image, name, configs)
    except Rejected as error:
        return error.message
    return None


def test_a_thread_pool_can_at_most_double_from_the_current_size(node: NodeConfig) -> None:
    controller = RandomController(0)
    assert rejection(node, controller, "1", num_io_threads="32") is None
    controller.append((ConfigRecord(ResourceType.BROKER, "1", "num.io.threads", "32"),))
    assert rejection(node, controller, "1", num_io_threads="64") is None
    assert "double the current value 32" in (rejection(node, controller, "1", num_io_threads="65") or "")
    assert rejection(node, controller, "", num_io_threads="65") is None, "its own value stays above that of all brokers"


def test_config_change_is_validated_together_with_the_other_configs(node: NodeConfig) -> None:
    controller = RandomController(0)
    assert rejection(node, controller, "1", cordoned_log_dirs="/a") is None
    assert "Missing entries : /c" in (rejection(node, controller, "1", cordoned_log_dirs="/c") or "")
    unlimited = {"max_connections_per_ip": "0"}
    assert "can be set to zero only if" in (rejection(node, controller, "", **unlimited) or "")
    assert rejection(node, controller, "", max_connections_per_ip_overrides="10.0.0.1:5", **unlimited) is None


def test_changes_that_cannot_be_applied_are_rejected_with_a_reason(node: NodeConfig) -> None:
    controller = RandomController(0)
    assert rejection(node, controller, "1", listeners="PLAINTEXT://localhost:9092") is None, "no change"
    assert "listeners are fixed at startup" in (
        rejection(node, controller, "1", listeners="PLAINTEXT://localhost:1") or ""
    )
    assert "not host names: db1" in (rejection(node, controller, "", max_connections_per_ip_overrides="db1:5") or "")


def test_broker_ignores_stored_configs_that_it_would_have_rejected(node: NodeConfig) -> None:
    """The controllers of an Apache Kafka cluster may have stored invalid configs."""
    controller = RandomController(0)
    for name, value in (("log.segment.bytes", "5"), ("log.retention.hours", "1"), ("log.retention.ms", "60000")):
        controller.append((ConfigRecord(ResourceType.BROKER, "", name, value),))
    assert broker_configs(controller.image, node.static, 1).cluster == {
        "log.retention.ms": "60000",
        "min.insync.replicas": "1",
    }
