"""The KRaft configs that are advised for the files of ZooKeeper-mode brokers."""

import re

import pytest

from kcli_protocol.properties import format_properties
from kcli_server import config
from kcli_server.config import ConfigError

ZOOKEEPER = {"broker.id": "2", "zookeeper.connect": "zk1:2181,zk2:2181", "zookeeper.connection.timeout.ms": "6000"}


def advice_for(configs):
    with pytest.raises(ConfigError) as error:
        config.load(format_properties(configs), "server.properties")
    return str(error.value)


def follow_advice(configs):
    advice = advice_for(configs)
    obsolete = re.search("remove (.*), and set:", advice)[1].split(", ")
    remaining = {name: value for name, value in configs.items() if name not in obsolete}
    advised = dict(re.findall(r"^  (\S+?)=(.*)", advice, re.MULTILINE))
    return config.load(format_properties(remaining | advised), "server.properties")


@pytest.mark.parametrize(
    ("configs", "listeners", "voter"),
    [
        ({}, "PLAINTEXT://:9092 CONTROLLER://:19092", ("localhost", 19092)),
        ({"listeners": "PLAINTEXT://b2:9093 # mine"}, "PLAINTEXT://b2:9093 CONTROLLER://b2:19093", ("b2", 19093)),
        ({"listeners": "PLAINTEXT://[::1]:60000"}, "PLAINTEXT://[::1]:60000 CONTROLLER://[::1]:50000", ("::1", 50000)),
        ({"port": "9094", "advertised.host.name": "b2"}, "PLAINTEXT://:9094 CONTROLLER://:19094", ("b2", 19094)),
        (
            {
                "listeners": "OUTSIDE://0.0.0.0:19092, INSIDE://0.0.0.0:9092",
                "advertised.listeners": "OUTSIDE://localhost:19092,INSIDE://b2:9092",
                "listener.security.protocol.map": "OUTSIDE:SSL,INSIDE:PLAINTEXT",
                "inter.broker.listener.name": "INSIDE",
            },
            "OUTSIDE://0.0.0.0:19092 INSIDE://0.0.0.0:9092 CONTROLLER://0.0.0.0:18992",
            ("b2", 18992),
        ),
    ],
)
def test_kraft_configs_suggested_for_a_zookeeper_broker_are_valid_and_keep_listeners(configs, listeners, voter) -> None:
    node = follow_advice(ZOOKEEPER | configs)
    assert " ".join(map(str, node.listeners)) == listeners
    assert (node.node_id, node.voters, node.warnings) == (2, (config.Voter(2, *voter),), ())


def test_advised_controller_listener_uses_the_inter_broker_security() -> None:
    jaas = "listener.name.sasl_ssl.plain.sasl.jaas.config"
    configs = ZOOKEEPER | {
        "listeners": "SASL_SSL://b2:9092",
        "security.inter.broker.protocol": "SASL_SSL",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        jaas: 'PlainLoginModule required password="hunter2";',
    }
    node = follow_advice(configs)
    assert (node.protocols["CONTROLLER"], node.word("sasl.mechanism.controller.protocol")) == ("SASL_SSL", "PLAIN")
    assert f"listener.name.controller.plain.sasl.jaas.config=<the value of {jaas}>" in advice_for(configs)
    assert "hunter2" not in advice_for(configs)


def test_advised_controller_listener_avoids_an_existing_listener_name() -> None:
    configs = ZOOKEEPER | {
        "listeners": "PLAINTEXT://b2:9092,CONTROLLER://b2:9091",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
    }
    assert follow_advice(configs).controller_listener_names == ("QUORUM",)


def test_kraft_migration_advice_mentions_a_generated_broker_id_and_an_inline_comment() -> None:
    advice = advice_for(ZOOKEEPER | {"broker.id": "-1", "num.partitions": "3 # enough"})
    assert "Give each node a different id" in advice
    assert "Move the comment after num.partitions to its own line" in advice
