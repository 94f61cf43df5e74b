"""Reading server.properties into a NodeConfig. Errors have the same messages as Kafka's KafkaConfig."""

from pathlib import Path

import pytest

from kcli_protocol.config_providers import ValueSources
from kcli_protocol.ids import NodeId
from kcli_server import config
from kcli_server.config import ConfigError, NodeConfig, Voter
from kcli_server.model.configs.validators import Voters
from kcli_server.model.listener_config import Listener

BASE = {
    "process.roles": "broker,controller",
    "node.id": "1",
    "controller.quorum.voters": "1@localhost:9093",
    "listeners": "PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093",
    "controller.listener.names": "CONTROLLER",
    "log.dirs": "/tmp/x",
}


def text(**changes: str | None) -> str:
    """Return the base server.properties with lines changed, appended, or (None) removed.

    `_` in a name stands for `.`.
    """
    configs = {**BASE, **{name.replace("_", "."): value for name, value in changes.items()}}
    return "".join(f"{name}={value}\n" for name, value in configs.items() if value is not None)


def load(**changes: str | None) -> NodeConfig:
    return config.load(text(**changes), "server.properties")


def rejection(**changes: str | None) -> str:
    with pytest.raises(ConfigError) as rejected:
        load(**changes)
    return str(rejected.value)


@pytest.mark.parametrize("line", (Path(__file__).with_name("kafka_bounds.txt")).read_text().splitlines())
def test_constraints_between_configs_match_kafka(line: str) -> None:
    """Each line has configs and the error of Kafka's KafkaConfig; no error if it accepts them."""
    pairs, error = line.split("\t")
    changes = dict(pair.split("=") for pair in pairs.split(" "))
    if error:
        assert rejection(**changes) in [f"server.properties:{line}: {error}" for line in (7, 8)]
    else:
        load(**changes)


def test_combined_broker_and_controller_config_is_parsed() -> None:
    node = load(broker_rack="r1", metadata_log_dir="/meta")
    assert (node.path, node.node_id, node.process_roles) == (
        "server.properties",
        NodeId(1),
        frozenset({"broker", "controller"}),
    )
    assert node.listeners == (
        Listener("PLAINTEXT", "localhost", 9092),
        Listener("CONTROLLER", "localhost", 9093),
    )
    assert node.advertised_listeners == (Listener("PLAINTEXT", "localhost", 9092),)
    assert (node.controller_listener_names, node.inter_broker_listener_name) == (("CONTROLLER",), "PLAINTEXT")
    assert (node.voters, node.bootstrap_servers) == ((Voter(NodeId(1), "localhost", 9093),), ())
    assert (node.log_dirs, node.metadata_log_dir, node.rack) == (("/tmp/x",), "/meta", "r1")
    assert (node.is_broker, node.is_controller) == (True, True)
    assert (node.warnings, node.notices) == ((), ())


def test_broker_only_node_reads_controller_quorum_bootstrap_servers() -> None:
    node = load(
        process_roles="broker",
        listeners="PLAINTEXT://:0",
        controller_quorum_voters=None,
        controller_quorum_bootstrap_servers="one:1,[::1]:2,::1:3,IN-HOUSE://:4",
    )
    assert (node.is_broker, node.is_controller) == (True, False)
    assert node.bootstrap_servers == (("one", 1), ("::1", 2), ("::1", 3), ("localhost", 4))
    assert node.listeners == node.advertised_listeners == (Listener("PLAINTEXT", "", 0),)


def test_a_voter_has_any_spelling_of_an_address_that_others_can_reach() -> None:
    name = "controller.quorum.voters"
    assert Voters().rejection(name, ("1@::1:9093", "2@:9094", "3@[fe80::1%eth0]:9095")) is None
    assert Voters().rejection(name, ("1@[0.0.0.0]:9093",)) == "Host string (0.0.0.0) is not routeable"
    assert "should be in the form" in Voters().rejection(name, ("1@::1",))


def test_controller_only_node_has_no_advertised_listeners() -> None:
    node = load(process_roles="controller", listeners="CONTROLLER://localhost:9093")
    assert node.advertised_listeners == ()


def test_typed_config_values_come_from_the_file_or_the_default() -> None:
    node = load(num_partitions="3", auto_create_topics_enable="false", sasl_enabled_mechanisms="PLAIN,GSSAPI")
    assert (node.number("num.partitions"), node.number("default.replication.factor")) == (3, 1)
    assert (node.flag("auto.create.topics.enable"), node.flag("delete.topic.enable")) == (False, True)
    assert node.words("sasl.enabled.mechanisms") == ("PLAIN", "GSSAPI")
    assert node.word("compression.type") == "producer"
    assert node.configs.value("num.partitions") == 3


def test_deprecated_broker_id_works_as_node_id_with_a_warning() -> None:
    node = load(node_id=None, broker_id="1")
    assert (node.node_id, node.static["node.id"], node.static["broker.id"]) == (NodeId(1), "1", "1")
    assert node.warnings == (
        "server.properties:6: The 'broker.id' configuration is deprecated and will be removed in Apache Kafka 5.0. "
        "Please use 'node.id' instead.",
    )


def test_zookeeper_config_is_rejected_with_advice_on_kraft_configs() -> None:
    lines = rejection(process_roles=None, node_id=None, broker_id="7", zookeeper_connect="localhost:2181").splitlines()
    assert lines[0] == 'server.properties: Missing required configuration "process.roles" which has no default value.'
    assert lines[1] == "server.properties:6: zookeeper.connect was removed with ZooKeeper."
    assert lines[2] == "To use KRaft, remove broker.id, zookeeper.connect, and set:"


def test_an_override_takes_precedence_over_the_file() -> None:
    node = config.load(text(), "server.properties", {"num.partitions": "7"})
    assert node.number("num.partitions") == 7
    with pytest.raises(ConfigError) as rejected:
        config.load(text(num_partitions="3"), "server.properties", {"num.partitions": "x"})
    assert str(rejected.value) == (
        "--override num.partitions=x: Invalid value x for configuration num.partitions: Not a number of type INT"
    )


def test_every_invalid_value_is_reported_with_its_line() -> None:
    assert rejection(num_partitions="abc", min_insync_replicas="0") == (
        "server.properties:7: Invalid value abc for configuration num.partitions: Not a number of type INT\n"
        "server.properties:8: Invalid value 0 for configuration min.insync.replicas: Value must be at least 1"
    )


def test_error_in_a_repeated_config_is_reported_at_its_last_line() -> None:
    with pytest.raises(ConfigError, match=r"^server.properties:8: Invalid value b "):
        config.load(text(num_partitions="1") + "num.partitions=b\n", "server.properties")


def test_a_syntax_error_is_reported_with_its_line() -> None:
    with pytest.raises(ConfigError, match=r"^x:2: Malformed \\uxxxx encoding\.$"):
        config.load("a=1\nb=\\u1", "x")


@pytest.mark.parametrize("name", ["process.roles", "node.id", "controller.listener.names"])
def test_missing_required_configs_are_reported(name: str) -> None:
    assert rejection(**{name.replace(".", "_"): None}) == (
        f'server.properties: Missing required configuration "{name}" which has no default value.'
    )


VOTERS = "controller.quorum.voters"
NAMES = "controller.listener.names"
KRAFT = "configuration when running the KRaft controller role"


@pytest.mark.parametrize(
    ("changes", "line", "message"),
    [
        (
            {"broker_id": "2"},
            7,
            "`node.id` and `broker.id` must be set to the same value. `broker.id` is deprecated, please use `node.id` "
            "instead.",
        ),
        (
            {"controller_quorum_voters": "2@localhost:9093"},
            3,
            "If process.roles contains the 'controller' role, the node id 1 must be included in the set of voters "
            f"{VOTERS}=Set(2)",
        ),
        (
            {"process_roles": "broker"},
            3,
            "If process.roles contains just the 'broker' role, the node id 1 must not be included in the set of "
            f"voters {VOTERS}=Set(1)",
        ),
        ({"controller_quorum_voters": "1@a:1,1@b:2"}, 3, f"{VOTERS} lists a voter twice."),
        (
            {"listeners": "PLAINTEXT://a:1"},
            5,
            f"{NAMES} must contain at least one value appearing in the 'listeners' {KRAFT}",
        ),
        (
            {"controller_listener_names": "CONTROLLER,OTHER"},
            5,
            f"{NAMES} must only contain values appearing in the 'listeners' {KRAFT}",
        ),
        (
            {"process_roles": "controller"},
            4,
            f"The listeners config must only contain KRaft controller listeners from {NAMES} when "
            "process.roles=controller",
        ),
        (
            {"process_roles": "broker", "controller_quorum_voters": "2@a:1"},
            5,
            f"{NAMES} must not contain a value appearing in the 'listeners' configuration when running KRaft with "
            "just the broker role",
        ),
        (
            {"advertised_listeners": "CONTROLLER://a:1"},
            7,
            f"There must be at least one broker advertised listener. Perhaps all listeners appear in {NAMES}?",
        ),
        (
            {"advertised_listeners": "PLAINTEXT://0.0.0.0:1"},
            7,
            "advertised.listeners cannot use the nonroutable meta-address 0.0.0.0. Use a routable IP address.",
        ),
        (
            {
                "advertised_listeners": "PLAINTEXT://a:1,OUTSIDE://a:2",
                "listener_security_protocol_map": "PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT",
            },
            7,
            "advertised.listeners listener names must be equal to or a subset of the ones defined in listeners. Found "
            "PLAINTEXT,OUTSIDE. The valid options based on the current configuration are PLAINTEXT,CONTROLLER",
        ),
        ({"advertised_listeners": "FOO://a:1"}, 7, "No security protocol defined for listener FOO"),
        (
            {"inter_broker_listener_name": "CONTROLLER"},
            7,
            "inter.broker.listener.name must be a listener name defined in advertised.listeners. The valid options "
            "based on currently configured listeners are PLAINTEXT",
        ),
        (
            {"inter_broker_listener_name": "FOO"},
            7,
            "Listener with name FOO defined in inter.broker.listener.name not found in listener.security.protocol.map.",
        ),
        (
            {"inter_broker_listener_name": "PLAINTEXT", "security_inter_broker_protocol": "PLAINTEXT"},
            7,
            "Only one of inter.broker.listener.name and security.inter.broker.protocol should be set.",
        ),
        (
            {"listener_security_protocol_map": "PLAINTEXT:PLAINTEXT,CONTROLLER:NOPE"},
            7,
            "Invalid security protocol `NOPE` defined in listener.security.protocol.map",
        ),
        (
            {"listener_security_protocol_map": "PLAINTEXT:PLAINTEXT"},
            4,
            "No security protocol defined for listener CONTROLLER",
        ),
        (
            {"cordoned_log_dirs": "/y"},
            7,
            "All entries in cordoned.log.dirs must be present in log.dirs or log.dir. Missing entries : /y",
        ),
        ({"log_retention_hours": "0"}, 7, "log.retention.ms must be unlimited (-1) or, greater than or equal to 1"),
        ({"log_roll_ms": "0"}, 7, "log.roll.ms must be greater than or equal to 1"),
        ({"log_roll_jitter_ms": "-1"}, 7, "log.roll.jitter.ms must be greater than or equal to 0"),
        (
            {"log_cleaner_min_compaction_lag_ms": "10", "log_cleaner_max_compaction_lag_ms": "5"},
            7,
            "conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)",
        ),
        (
            {"log_cleaner_dedupe_buffer_size": "10"},
            7,
            "log.cleaner.dedupe.buffer.size must be at least 1MB per cleaner thread.",
        ),
        (
            {"queued_max_request_bytes": "10"},
            7,
            "queued.max.request.bytes must be larger or equal to socket.request.max.bytes",
        ),
        (
            {"replica_selector_class": "org.example.Nearest"},
            7,
            "replica.selector.class must name one of: org.apache.kafka.common.replica.LeaderSelector, "
            "org.apache.kafka.common.replica.RackAwareReplicaSelector",
        ),
        (
            {"max_connections_per_ip": "0"},
            7,
            "max.connections.per.ip can be set to zero only if max.connections.per.ip.overrides property is set.",
        ),
    ],
)
def test_contradictory_configs_are_rejected(changes: dict[str, str], line: int, message: str) -> None:
    assert rejection(**changes) == f"server.properties:{line}: {message}"


@pytest.mark.parametrize(
    ("urls", "message"),
    [
        ("localhost:9092,CONTROLLER://a:1", "Unable to parse localhost:9092 to a broker endpoint"),
        ("PLAINTEXT://a,CONTROLLER://a:1", "Unable to parse PLAINTEXT://a to a broker endpoint"),
        ("PLAINTEXT://a:99999,CONTROLLER://a:1", "Unable to parse PLAINTEXT://a:99999 to a broker endpoint"),
        ("PLAINTEXT://a b:9,CONTROLLER://a:1", "Unable to parse PLAINTEXT://a b:9 to a broker endpoint"),
        (
            "PLAINTEXT://a:1,CONTROLLER://a:1",
            "Each listener must have a different port, listeners: [PLAINTEXT://a:1, CONTROLLER://a:1]",
        ),
        (
            "PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:1",
            "If you have two listeners on the same port then one needs to be IPv4 and the other IPv6, listeners: "
            "[PLAINTEXT://127.0.0.1:1, CONTROLLER://127.0.0.1:1], port: 1",
        ),
        (
            "PLAINTEXT://a:1,PLAINTEXT://a:2,CONTROLLER://a:3",
            "Each listener must have a different name, listeners: [PLAINTEXT://a:1, PLAINTEXT://a:2, CONTROLLER://a:3]",
        ),
    ],
)
def test_invalid_listeners_are_rejected(urls: str, message: str) -> None:
    mapped = "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL"
    assert rejection(listeners=urls, listener_security_protocol_map=mapped) == f"server.properties:4: {message}"


def test_ipv4_and_ipv6_listeners_can_share_a_port() -> None:
    node = load(listeners="PLAINTEXT://127.0.0.1:1,CONTROLLER://[::1]:1")
    assert [str(listener) for listener in node.listeners] == ["PLAINTEXT://127.0.0.1:1", "CONTROLLER://[::1]:1"]


def test_several_listeners_may_have_port_0() -> None:
    node = load(listeners="PLAINTEXT://localhost:0,CONTROLLER://localhost:0")
    assert [listener.port for listener in node.listeners] == [0, 0]


def test_advertised_addresses_may_differ_from_listening_ones() -> None:
    node = load(listeners="PLAINTEXT://0.0.0.0:9092,CONTROLLER://:9093", advertised_listeners="PLAINTEXT://pub:19092")
    assert node.advertised_listeners == (Listener("PLAINTEXT", "pub", 19092),)
    listener = node.listener("PLAINTEXT")
    assert listener is not None
    assert listener.host == "0.0.0.0"


def test_values_come_from_config_providers() -> None:
    provider = "org.apache.kafka.common.config.provider.EnvVarConfigProvider"
    configs = text(config_providers="env", config_providers_env_class=provider, log_dirs="${env:DIR}")
    node = config.load(configs, "f", places=ValueSources({"DIR": "/d"}, read=str.encode))
    assert (node.log_dirs, node.warnings, node.notices) == (("/d",), (), ())
    with pytest.raises(ConfigError, match=r"f:6: log.dirs: there is no value for \$\{env:DIR\}"):
        config.load(configs, "f", places=ValueSources({}, read=str.encode))


def test_config_providers_are_rejected_without_value_sources() -> None:
    assert rejection(config_providers="env") == (
        "server.properties:7: config providers are not supported; write the values themselves"
    )
    assert rejection(log_dirs="${env:DIR}") == (
        "server.properties:6: log.dirs takes its value from a provider that is not in config.providers"
    )


@pytest.mark.parametrize(
    ("name", "without"),
    [
        ("create.topic.policy.class.name", "no policy checks new topics"),
        ("alter.config.policy.class.name", "no policy checks config changes"),
        ("client.quota.callback.class", "the quotas that `kcli configs` shows apply"),
    ],
)
def test_policy_class_config_is_rejected_since_it_cannot_be_loaded(name: str, without: str) -> None:
    assert rejection(**{name: "org.example.Guard"}) == (
        f"server.properties:7: {name}: org.example.Guard cannot be loaded here. If you remove this line, {without}."
    )
    assert load(**{name: ""}).warnings == ()


@pytest.mark.parametrize(
    ("name", "why"),
    [
        ("kafka.security.authorizer.AclAuthorizer", "needs ZooKeeper"),
        ("kafka.security.auth.SimpleAclAuthorizer", "needs ZooKeeper"),
        ("org.example.Guard", "cannot be loaded here"),
    ],
)
def test_unsupported_authorizer_is_rejected_with_an_alternative(name: str, why: str) -> None:
    assert rejection(authorizer_class_name=name) == (
        f"server.properties:7: authorizer.class.name: {name} {why}. "
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer does the same, with the same configs. Without an "
        "authorizer, all clients have all permissions."
    )


def test_quoted_config_value_is_rejected_with_advice_to_remove_the_quotes() -> None:
    """`docker run --env-file` passes quotes on as part of the value."""
    assert rejection(node_id='"1"') == (
        'server.properties:2: Invalid value "1" for configuration node.id: Not a number of type INT.'
        " Write values without quotes"
    )
    assert rejection(log_dirs='"/data"') == (
        "server.properties:6: log.dirs begins with a quote. Write values without quotes."
    )


def test_unknown_config_name_is_a_warning() -> None:
    assert load(num_partitons="3").warnings == ("server.properties:7: unknown config num.partitons is ignored",)


def test_super_users_have_a_type_and_semicolons_between_them() -> None:
    """As in Apache Kafka, a name may contain commas: `User:CN=ann,OU=sales`."""
    authorizer = {"authorizer_class_name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
    assert load(**authorizer, super_users="User:CN=ann,OU=x; User:bob").warnings == ()
    assert load(**authorizer, super_users="User:ann,User:bob").warnings == (
        "server.properties:8: super.users is read as a single user, User:ann,User:bob; separate users with ';'",
    )
    assert rejection(**authorizer, super_users="User:ann;bob") == (
        "server.properties:8: expected a string in format principalType:principalName but got bob"
    )


def test_unescaped_backslash_in_a_regex_in_server_properties_gives_a_warning() -> None:
    """A properties file removes one of two backslashes, as in Java."""
    assert load(ssl_principal_mapping_rules=r"RULE:CN=(\\w+)/$1/").warnings == ()
    assert load(ssl_principal_mapping_rules=r"RULE:CN=[\s]?(.*)/$1/").warnings == (
        "server.properties:7: ssl.principal.mapping.rules lost the backslash before 's'; escape it with a second one",
    )


def test_a_list_with_duplicates_is_a_warning() -> None:
    node = load(log_dirs="/a,/b,/a")
    assert (node.log_dirs, node.warnings) == (("/a", "/b"), ("server.properties:6: log.dirs contains duplicates",))


def test_config_without_effect_gives_a_notice_unless_it_is_the_default() -> None:
    node = load(num_io_threads="16", background_threads="10", listener_name_plaintext_num_network_threads="9")
    assert node.warnings == ()
    assert node.notices == (
        "server.properties:7: num.io.threads has no effect here. Threads that process requests; this broker has one "
        "event loop instead.",
        "server.properties:9: listener.name.plaintext.num.network.threads has no effect here. Threads that read "
        "and write sockets; this broker has one event loop instead.",
    )


def test_static_configs_are_those_of_the_file_plus_broker_id() -> None:
    node = load(num_partitions="3")
    assert node.static == {**BASE, "num.partitions": "3", "broker.id": "1"}
