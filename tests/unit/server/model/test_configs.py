"""Compares our config tables and errors with Apache Kafka's ConfigDefs, which apache_kafka/kafka_configs.py reads."""

import dataclasses
from pathlib import Path

import pytest

import kcli_security as security
import kcli_server
from kcli_protocol.errors import ErrorCode, Rejected
from kcli_server.model.configs import group, topic
from kcli_server.model.configs.broker import BROKER, DYNAMIC
from kcli_server.model.configs.broker_extensions import EXTENSIONS
from kcli_server.model.configs.broker_replication import RATES
from kcli_server.model.configs.definition import (
    DOUBLE_MAX,
    REQUIRED,
    ConfigDefinition,
    Type,
    checked,
    java_double,
    parse,
    read,
    table,
    text_of,
)
from kcli_server.model.log_configs import LogConfig
from tests.support.apache_kafka.kafka_configs import CONFIGS, VERDICTS, read_rows

SERVER = Path(kcli_server.__file__).parent
CHECKED_ONLY = {  # rejected where Kafka rejects them, and without effect otherwise
    "background.threads", "config.providers", "log.local.retention.ms", "log.preallocate", "metric.reporters",
    "num.io.threads", "num.network.threads", "num.recovery.threads.per.data.dir", "num.replica.fetchers",
}  # fmt: skip
TABLES = {"topic": topic.TOPIC, "broker": BROKER, "group": group.GROUP, "metrics": group.CLIENT_METRICS}
KAFKA, SAYS = read_rows(CONFIGS), read_rows(VERDICTS)


def null(text: str) -> str | None:
    return None if text == r"\N" else text


def descriptions_of(kind: str, config: ConfigDefinition) -> list[str]:
    default = "REQUIRED" if config.default is REQUIRED else text_of(config.default)
    return [
        config.name,
        config.type.name,
        r"\N" if default is None else default,
        str(config.valid or ""),
        config.importance,
        config.mode.value if kind == "broker" else "",
        "internal" if config.internal else "",
    ]


def parse_result(config: ConfigDefinition, text: str | None) -> str:
    """Return the result of parsing and validating one value, in the format recorded from Kafka's ConfigDef."""
    try:
        value = checked(config, None if text is None else read(config, text))
        return f"ok {text_of(value)}".replace("ok None", "ok null")
    except Rejected as error:
        return f"ERR {error.message}" if error.code is ErrorCode.INVALID_CONFIG else error.code.name


@pytest.mark.parametrize("kind", TABLES)
def test_config_definitions_equal_those_of_apache_kafka(kind: str) -> None:
    ours = [descriptions_of(kind, config) for config in TABLES[kind].values() if config.name not in EXTENSIONS]
    assert ours == [row[1:] for row in KAFKA if row[0] == kind]


@pytest.mark.parametrize("name", sorted({row[0] for row in SAYS}))
def test_config_values_are_parsed_and_validated_as_in_kafka(name: str) -> None:
    kind, _, config = name.partition(" ")
    for _, text, expected in (row for row in SAYS if row[0] == name):
        assert parse_result(TABLES[kind][config], null(text)) == expected, text


ALL_CONFIGS = [config for table in TABLES.values() for config in table.values()]


def test_config_defaults_survive_a_round_trip_as_text() -> None:
    for config in ALL_CONFIGS:
        if config.default is not REQUIRED and config.default is not None:
            assert parse(config, text_of(config.default)) == config.default, config.name


def test_every_config_has_a_short_description() -> None:
    assert [config.name for config in ALL_CONFIGS if not config.doc.endswith(".") or len(config.doc) >= 130] == []


def test_synonyms_of_topic_and_group_configs_are_broker_configs_of_same_type() -> None:
    for config in (*topic.TOPIC.values(), *group.GROUP.values()):
        for name, factor in config.synonyms:
            is_choice = config.type is Type.STRING and BROKER[name].type is Type.LIST  # the default is the first
            assert BROKER[name].type is config.type or factor > 1 or is_choice, config.name


# See kcli_server/model/configs/group_bounds.py
OF_BOUNDS = tuple(f"group.{kind}.{end}." for kind in ("consumer", "share", "streams") for end in ("min", "max"))


def test_configs_that_the_server_reads_are_marked_as_honored() -> None:
    tables = SERVER / "model/configs"
    files = [*SERVER.rglob("*.py"), *Path(security.__file__).parent.glob("*.py")]
    code = "".join(path.read_text() for path in files if path.parent != tables)
    fields = {field.name.replace("_", ".") for field in dataclasses.fields(LogConfig)}
    of_topics_and_groups = {**topic.TOPIC, **group.GROUP}
    read = {name for name in (*BROKER, *of_topics_and_groups) if f'"{name}"' in code or name in fields}
    read |= {like for name in read & of_topics_and_groups.keys() for like, _ in of_topics_and_groups[name].synonyms}
    read |= {name for name in BROKER if name.startswith(OF_BOUNDS)}
    marked = {name for name, config in BROKER.items() if config.honoured}
    assert sorted((read & BROKER.keys()) - marked) == sorted(CHECKED_ONLY)
    assert sorted(marked - read) == []


def test_replication_rates_can_only_be_set_dynamically() -> None:
    assert DYNAMIC.keys() - BROKER.keys() == RATES.keys()


def test_only_passwords_are_sensitive() -> None:
    sensitive = {name for name, config in BROKER.items() if config.sensitive}
    assert sensitive == {name for name, config in BROKER.items() if config.type is Type.PASSWORD}
    assert "ssl.keystore.password" in sensitive


def test_declaring_a_config_name_twice_is_an_error() -> None:
    with pytest.raises(AssertionError, match="declared twice"):
        table([BROKER["node.id"]], [BROKER["node.id"]])


@pytest.mark.parametrize(
    ("value", "java"),
    [
        (0.5, "0.5"),
        (100.0, "100.0"),
        (0.0, "0.0"),
        (-1.25, "-1.25"),
        (20480000.0, "2.048E7"),
        (9999999.0, "9999999.0"),
        (10000000.0, "1.0E7"),
        (0.001, "0.001"),
        (0.00025, "2.5E-4"),
        (1e-05, "1.0E-5"),
        (-1.5e300, "-1.5E300"),
        (DOUBLE_MAX, "1.7976931348623157E308"),
        (float("inf"), "Infinity"),
        (float("nan"), "NaN"),
    ],
)
def test_doubles_are_printed_as_in_java(value: float, java: str) -> None:
    assert java_double(value) == java


def test_unknown_topic_config_is_rejected_with_kafkas_message() -> None:
    with pytest.raises(Rejected) as rejected:
        topic.check({"retention.ms": "1", "no.such.config": "1"})
    assert (rejected.value.code, rejected.value.message) == (
        ErrorCode.INVALID_CONFIG,
        "Unknown topic config name: no.such.config",
    )


def test_the_minimum_compaction_lag_must_not_exceed_the_maximum() -> None:
    with pytest.raises(Rejected) as rejected:
        topic.check({"min.compaction.lag.ms": "10", "max.compaction.lag.ms": "5"})
    assert rejected.value.message == (
        "conflict topic config setting min.compaction.lag.ms (10) > max.compaction.lag.ms (5)"
    )


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"interval.ms": "1"}, "Invalid value 1 for interval.ms, interval must be between 100 and 3600000 (1 hour)"),
        ({"interval": "1000"}, "Unknown client metrics configuration: interval"),
        ({"match": "client_idd=x"}, "Illegal client matching pattern: client_idd=x"),
        ({"match": "client_id"}, "Illegal client matching pattern: client_id"),
        ({"match": "client_id=("}, "Illegal client matching pattern: client_id=("),
    ],
)
def test_invalid_client_metrics_subscriptions_are_rejected(values: dict[str, str], message: str) -> None:
    with pytest.raises(Rejected) as rejected:
        group.check_client_metrics(values)
    assert rejected.value.message == message


def test_valid_metrics_subscriptions_are_accepted() -> None:
    group.check_client_metrics(
        {"interval.ms": "100", "metrics": "org.apache.kafka.", "match": "client_id=c1,client_software_name=kafka.*"}
    )


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"consumer.session.timeout": "1"}, "Unknown group config name: consumer.session.timeout"),
        (
            {"consumer.session.timeout.ms": "1"},
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.",
        ),
        (
            {"consumer.session.timeout.ms": "60001"},
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.",
        ),
        (
            {"streams.num.standby.replicas": "3"},
            "streams.num.standby.replicas must be less than or equal to 2",
        ),
        (
            {"streams.task.offset.interval.ms": "14999"},
            "streams.task.offset.interval.ms must be greater than or equal to 15000",
        ),
        (
            {"streams.rack.aware.assignment.tags": "zone, row,zone"},
            "streams.rack.aware.assignment.tags must not contain duplicate tag keys.",
        ),
        (
            {"streams.assignor.name": "loose"},
            "streams.assignor.name 'loose' is not a registered task assignor. Registered assignors are: [sticky].",
        ),
        (
            {"errors.deadletterqueue.topic.name": "__lost"},
            "errors.deadletterqueue.topic.name: DLQ topic name must not start with '__'",
        ),
        (
            {"share.session.timeout.ms": "50000", "share.heartbeat.interval.ms": "50000"},
            "share.session.timeout.ms must be greater than share.heartbeat.interval.ms",
        ),
    ],
)
def test_invalid_group_configs_are_rejected_with_invalid_config(values: dict[str, str], message: str) -> None:
    bounds = {
        "group.consumer.min.session.timeout.ms": 45_000,
        "group.consumer.max.session.timeout.ms": 60_000,
        "group.streams.max.standby.replicas": 2,
        "group.streams.min.task.offset.interval.ms": 15_000,
    }
    with pytest.raises(Rejected) as rejected:
        group.check_group(values, bounds)
    assert (rejected.value.code, rejected.value.message) == (ErrorCode.INVALID_CONFIG, message)


def test_group_configs_are_clamped_to_the_brokers_current_bounds() -> None:
    configs = {"share.delivery.count.limit": "10", "share.auto.offset.reset": "earliest"}
    bounds = {"group.share.min.delivery.count.limit": 2, "group.share.max.delivery.count.limit": 5}
    assert group.within_bounds(configs, bounds) == {**configs, "share.delivery.count.limit": "5"}
