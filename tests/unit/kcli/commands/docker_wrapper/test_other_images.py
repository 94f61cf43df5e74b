"""Variables of files for Bitnami's image and for ZooKeeper, and the volume that gets the records."""

import pytest

from kcli.commands.docker_wrapper import log_directory, plan
from kcli_protocol.properties import parse_to_dict

ZOOKEEPER = {"KAFKA_ZOOKEEPER_CONNECT": "zookeeper:2181"}
SINGLE = ZOOKEEPER | {"KCLI_SINGLE_BROKER": "true"}
BITNAMI = {"KAFKA_CFG_PROCESS_ROLES": "broker,controller", "CLUSTER_ID": "default"}
VOLUME = "/var/lib/kafka/data"


def configs(variables):
    return parse_to_dict(plan.server_properties(variables, "", ""))


def script(variables, mounted=None):
    return "\n".join(plan.shell_commands(variables, lambda path: mounted))


@pytest.mark.parametrize(
    "variables", [ZOOKEEPER, {"KAFKA_CFG_ZOOKEEPER_CONNECT": "z"}, SINGLE | {"KCLI_SINGLE_BROKER": "no"}]
)
def test_a_file_for_zookeeper_is_refused_unless_its_broker_is_said_to_be_alone(variables):
    assert "set KCLI_SINGLE_BROKER=true" in script(variables)
    assert script(variables).endswith("exit 1")
    assert "exit 1" not in script(variables | {"KCLI_SINGLE_BROKER": "True\r", "CLUSTER_ID": "id"})


def test_a_variable_that_is_left_from_zookeeper_changes_no_kraft_node():
    variables = SINGLE | {"KAFKA_PROCESS_ROLES": "broker", "CLUSTER_ID": "id"}
    assert configs(variables) == {"process.roles": "broker", "zookeeper.connect": "zookeeper:2181"}
    assert "exit 1" not in script(variables) + script(ZOOKEEPER, "process.roles=broker")


@pytest.mark.parametrize(
    ("variables", "node", "listener", "advertised"),
    [
        ({}, "1001", "PLAINTEXT://:9092", None),
        ({"KAFKA_BROKER_ID": "0", "KAFKA_PORT": "tcp://10.0.0.1:9092"}, "0", "PLAINTEXT://:9092", None),
        ({"KAFKA_ADVERTISED_LISTENERS": "A://kafka:1"}, "1001", "A://0.0.0.0:1", "A://kafka:1"),
        ({"KAFKA_ADVERTISED_HOST_NAME": "kafka", "KAFKA_PORT": "7"}, "1001", "PLAINTEXT://:7", "PLAINTEXT://kafka:7"),
    ],
)
def test_a_single_zookeeper_broker_keeps_its_id_and_addresses_and_gets_a_controller(
    variables, node, listener, advertised
):
    result = configs(SINGLE | variables)
    assert result["controller.quorum.voters"] == f"{result['node.id']}@localhost:9099" == f"{node}@localhost:9099"
    assert result["listeners"] == f"{listener},QUORUM://localhost:9099"
    assert result.get("advertised.listeners") == advertised
    assert not result.keys() & {"zookeeper.connect", "broker.id"}


def test_the_controller_avoids_the_ports_of_the_broker():
    result = configs(SINGLE | {"KAFKA_LISTENERS": "A://:9099,B://:9100"})
    assert result["listeners"] == "A://:9099,B://:9100,QUORUM://localhost:9101"
    assert result["controller.quorum.voters"] == "1001@localhost:9101"


def test_bitnamis_variables_get_its_defaults_and_its_cluster_id():
    variables = BITNAMI | {"KAFKA_KRAFT_CLUSTER_ID": "own", "KAFKA_CFG_TRANSACTION_STATE_LOG_MIN_ISR": "2"}
    result = configs(variables)
    assert result["process.roles"] == "broker,controller"
    assert (result["offsets.topic.replication.factor"], result["transaction.state.log.min.isr"]) == ("1", "2")
    assert "export CLUSTER_ID=own" in script(variables)
    assert "CLUSTER_ID" not in script(BITNAMI)


@pytest.mark.parametrize(
    ("variables", "is_refused"),
    [
        ({"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092"}, True),
        ({"KAFKA_CFG_LISTENERS": "in://:1", "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "A:PLAINTEXT, IN:SSL"}, True),
        ({"KAFKA_CFG_LISTENERS": "A://:1", "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP": "A:PLAINTEXT,SSL:SSL"}, False),
    ],
)
def test_bitnamis_variables_are_refused_if_a_listener_uses_tls_or_sasl(variables, is_refused):
    assert ("work only with PLAINTEXT" in script(BITNAMI | variables)) == is_refused


@pytest.mark.parametrize(
    ("variables", "mounts", "expected"),
    [
        ({}, [], None),
        ({}, ["/", "/bit", "/bitnami/kafka/config"], None),
        ({}, ["/bitnami"], "/bitnami/kafka/data"),
        (SINGLE, ["/bitnami/kafka"], "/bitnami/kafka/data"),
        (SINGLE, ["/bitnami/kafka/data"], "/bitnami/kafka/data"),
        (BITNAMI, [VOLUME, "/bitnami/kafka/config"], VOLUME),
        ({}, [VOLUME], VOLUME),
        (SINGLE, [], VOLUME),
        (BITNAMI, [], "/bitnami/kafka/data"),
        (BITNAMI, [VOLUME], VOLUME),
        (BITNAMI, [VOLUME, "/bitnami"], "/bitnami/kafka/data"),
    ],
)
def test_records_go_to_the_volume_that_the_file_is_written_for(variables, mounts, expected):
    assert log_directory.volume_for(variables, mounts) == expected


def test_an_anonymous_volume_is_not_the_users():
    mount_info = (
        f"61 52 8:1 /var/lib/docker/volumes/{'3f' * 32}/_data /etc/kafka/secrets rw - ext4 /dev/sda1 rw\n"
        f"62 52 8:1 /var/lib/docker/volumes/shop_kafka/_data {VOLUME} rw - ext4 /dev/sda1 rw\n"
    )
    assert log_directory.user_mounts(mount_info) == {VOLUME}
    assert log_directory.user_mounts(None) == set()


@pytest.mark.parametrize(
    ("default", "users", "existing", "may_move"),
    [
        ({}, {}, [], True),
        ({}, {}, ["/tmp/kafka-logs"], False),
        ({}, {"log.dir": "/tmp/mine"}, [], False),
        ({"log.dirs": "/tmp/combined"}, {}, ["/tmp/kafka-logs"], True),
        ({"log.dirs": "/data"}, {}, [], False),
    ],
)
def test_records_move_only_from_a_new_directory_in_tmp_that_nobody_has_chosen(default, users, existing, may_move):
    assert log_directory.is_temporary(default | users, users, lambda path: path in existing) == may_move


def test_a_container_without_variables_is_not_taken_for_a_zookeeper_broker():
    assert script({}) == script({"KCLI_SINGLE_BROKER": "true"}) == ""
