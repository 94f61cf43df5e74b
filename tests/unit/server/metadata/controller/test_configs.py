"""The error messages are those of Apache Kafka 4.3.1 in configs.record."""

from collections.abc import Sequence

import pytest

from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages import alter_configs as legacy
from kcli_protocol.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    AlterConfigsResourceResponse,
    IncrementalAlterConfigsRequest,
)
from kcli_server.metadata import metadata_records as r
from kcli_server.metadata.controller import configs
from kcli_server.metadata.controller.configs import MAX_VALUE_BYTES, Operation
from kcli_server.model.configs.definition import ResourceType
from tests.unit.server.metadata.random_controller import RandomController

TOPIC, BROKER, GROUP, METRICS = (
    ResourceType.TOPIC,
    ResourceType.BROKER,
    ResourceType.GROUP,
    ResourceType.CLIENT_METRICS,
)
SET, DELETE, APPEND, SUBTRACT = Operation


@pytest.fixture
def controller() -> RandomController:
    """A controller with two brokers, the topic `a`, and eligible leader replicas enabled."""
    controller = RandomController(0)
    controller.add_brokers(0, 1)
    controller.append((r.TopicRecord("a", controller.random_topic_id()),))
    return controller


def resource(kind: int, name: str, *entries: tuple[str, int, str | None]) -> AlterConfigsResource:
    return AlterConfigsResource(kind, name, [AlterableConfig(*entry) for entry in entries])


def alter(
    controller: RandomController, *entries: AlterConfigsResource, dry: bool = False
) -> Sequence[AlterConfigsResourceResponse]:
    decision = configs.alter_configs_incrementally(
        controller.image, controller.static_configs, IncrementalAlterConfigsRequest(entries, dry)
    )
    controller.append(decision.records)
    return decision.response.responses


def replace(
    controller: RandomController, kind: int, name: str, **values: str | None
) -> legacy.AlterConfigsResourceResponse:
    entries = [legacy.AlterableConfig(key.replace("_", "."), value) for key, value in values.items()]
    request = legacy.AlterConfigsRequest([legacy.AlterConfigsResource(kind, name, entries)])
    decision = configs.replace_configs(controller.image, controller.static_configs, request)
    controller.append(decision.records)
    (response,) = decision.response.responses
    return response


def no_error(kind: int, name: str) -> AlterConfigsResourceResponse:
    return AlterConfigsResourceResponse(0, None, kind, name)


def test_incremental_alter_configs_sets_and_deletes_single_configs(controller: RandomController) -> None:
    changes = (("retention.ms", SET, "60000"), ("cleanup.policy", SET, "compact,delete"))
    assert alter(controller, resource(TOPIC, "a", *changes)) == [no_error(TOPIC, "a")]
    assert controller.batches[-1][1] == (
        r.ConfigRecord(TOPIC, "a", "retention.ms", "60000"),
        r.ConfigRecord(TOPIC, "a", "cleanup.policy", "compact,delete"),
    )
    alter(controller, resource(TOPIC, "a", ("retention.ms", SET, "70000"), ("cleanup.policy", DELETE, None)))
    assert controller.image.config(TOPIC, "a") == {"retention.ms": "70000"}


def test_compaction_lags_of_a_topic_are_checked_against_the_broker_defaults(controller: RandomController) -> None:
    controller.static_configs = {**controller.static_configs, "log.cleaner.max.compaction.lag.ms": "3600000"}
    (response,) = alter(controller, resource(TOPIC, "a", ("min.compaction.lag.ms", SET, "7200000")))
    message = "conflict topic config setting min.compaction.lag.ms (7200000) > max.compaction.lag.ms (3600000)"
    assert (response.error_code, response.error_message) == (ErrorCode.INVALID_CONFIG, message)
    lags = (("min.compaction.lag.ms", SET, "7200000"), ("max.compaction.lag.ms", SET, "9000000"))
    assert alter(controller, resource(TOPIC, "a", *lags)) == [no_error(TOPIC, "a")]


def test_unchanged_topic_config_values_write_no_records(controller: RandomController) -> None:
    alter(controller, resource(TOPIC, "a", ("retention.ms", SET, "1")))
    before = controller.image
    alter(controller, resource(TOPIC, "a", ("retention.ms", SET, "1"), ("no.such.key", DELETE, None)))
    assert controller.image is before


def test_unchanged_broker_config_values_are_written_again(controller: RandomController) -> None:
    """A broker reloads its keystores when their config is written again."""
    change = resource(BROKER, "1", ("log.cleaner.threads", SET, "2"))
    alter(controller, change)
    count = len(controller.batches)
    alter(controller, change)
    assert len(controller.batches) == count + 1


def test_append_and_subtract_change_a_list_config(controller: RandomController) -> None:
    """APPEND and SUBTRACT start from the default value if the topic has no override."""
    alter(controller, resource(TOPIC, "a", ("cleanup.policy", APPEND, "compact, delete")))
    assert controller.image.config(TOPIC, "a") == {"cleanup.policy": "delete,compact"}
    alter(controller, resource(TOPIC, "a", ("cleanup.policy", SUBTRACT, "delete,absent")))
    assert controller.image.config(TOPIC, "a") == {"cleanup.policy": "compact"}


def test_config_append_starts_from_the_brokers_static_value(controller: RandomController) -> None:
    controller.static_configs["log.cleanup.policy"] = "compact"
    alter(controller, resource(BROKER, "", ("log.cleanup.policy", APPEND, "delete")))
    assert controller.image.config(BROKER, "")["log.cleanup.policy"] == "compact,delete"


def test_alter_configs_with_validate_only_writes_nothing(controller: RandomController) -> None:
    before = controller.image
    assert alter(controller, resource(TOPIC, "a", ("retention.ms", SET, "1")), dry=True) == [no_error(TOPIC, "a")]
    assert controller.image is before


def test_alter_configs_is_atomic_for_each_resource(controller: RandomController) -> None:
    good, bad = ("retention.ms", SET, "1"), ("flush.ms", SET, "x")
    responses = alter(
        controller,
        resource(TOPIC, "a", good, bad),
        resource(GROUP, "g", ("share.isolation.level", SET, "x")),
        resource(METRICS, "m", ("interval.ms", SET, "1000")),
    )
    assert [ErrorCode(response.error_code).name for response in responses] == [
        "INVALID_CONFIG",
        "INVALID_CONFIG",
        "NONE",
    ]
    assert (controller.image.config(TOPIC, "a"), controller.image.config(METRICS, "m")) == ({}, {"interval.ms": "1000"})


def test_group_and_client_metrics_configs_are_stored_unchanged(controller: RandomController) -> None:
    alter(controller, resource(GROUP, "g1", ("consumer.session.timeout.ms", SET, "46000")))
    alter(controller, resource(METRICS, "cm1", ("match", SET, "client_id=c1,client_software_name=kafka.*")))
    assert controller.image.config(GROUP, "g1") == {"consumer.session.timeout.ms": "46000"}
    assert controller.image.config(METRICS, "cm1") == {"match": "client_id=c1,client_software_name=kafka.*"}


REQUEST, CONFIG = ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_CONFIG


@pytest.mark.parametrize(
    ("resource", "code", "message"),
    [
        (resource(TOPIC, "a", ("no.such.key", SET, "1")), CONFIG, "Unknown topic config name: no.such.key"),
        (
            resource(TOPIC, "a", ("retention.ms", SET, "abc")),
            CONFIG,
            "Invalid value abc for configuration retention.ms: Not a number of type LONG",
        ),
        (
            resource(TOPIC, "absent", ("retention.ms", SET, "1")),
            ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
            "The topic 'absent' does not exist.",
        ),
        (
            resource(TOPIC, "bad name", ("retention.ms", SET, "1")),
            ErrorCode.INVALID_TOPIC_EXCEPTION,
            "Topic name is invalid: 'bad name' contains one or more characters other than ASCII alphanumerics, '.', "
            "'_' and '-'",
        ),
        (resource(TOPIC, "", ("retention.ms", SET, "1")), REQUEST, "Default topic resources are not allowed."),
        (
            resource(TOPIC, "a", ("retention.ms", APPEND, "1")),
            CONFIG,
            "Can't APPEND to key retention.ms because its type is not LIST.",
        ),
        (
            resource(TOPIC, "a", ("retention.ms", SUBTRACT, "1")),
            CONFIG,
            "Can't SUBTRACT to key retention.ms because its type is not LIST.",
        ),
        (resource(TOPIC, "a", ("retention.ms", 9, "1")), REQUEST, "Unknown operations type 9"),
        (resource(TOPIC, "a", ("retention.ms", SET, None)), REQUEST, "Null value not supported for : retention.ms"),
        (
            resource(TOPIC, "a", ("retention.ms", SET, "1"), ("retention.ms", DELETE, None)),
            REQUEST,
            "Error due to duplicate config keys",
        ),
        (
            resource(BROKER, "1", ("my.key", SET, "x" * (MAX_VALUE_BYTES + 1))),
            CONFIG,
            "The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes.",
        ),
        (
            resource(BROKER, "1", ("node.id", SET, "7")),
            REQUEST,
            "Cannot update these configs dynamically: [node.id]",
        ),
        (
            resource(BROKER, "", ("listeners", SET, "PLAINTEXT://:1")),
            REQUEST,
            "Cannot update these configs at default cluster level, broker id must be specified: [listeners]",
        ),
        (
            resource(BROKER, "1", ("log.cleaner.threads", SET, "x")),
            REQUEST,
            "Invalid value x for configuration log.cleaner.threads: Not a number of type INT",
        ),
        (resource(BROKER, "one", ("a", SET, "1")), REQUEST, "Unable to parse broker name as a base 10 number."),
        (
            resource(BROKER, "9", ("a", SET, "1")),
            ErrorCode.BROKER_ID_NOT_REGISTERED,
            "No node with id 9 found.",
        ),
        (resource(GROUP, "", ("a", SET, "1")), REQUEST, "Default group resources are not allowed."),
        (
            resource(GROUP, "g", ("consumer.session.timeout.ms", SET, "1")),
            CONFIG,
            "consumer.session.timeout.ms must be in the range 45000 to 60000 inclusive.",
        ),
        (
            resource(METRICS, "cm1", ("interval.ms", SET, "1")),
            REQUEST,
            "Invalid value 1 for interval.ms, interval must be between 100 and 3600000 (1 hour)",
        ),
        (resource(METRICS, "", ("interval.ms", SET, "1000")), REQUEST, "Subscription name can't be empty"),
        (resource(ResourceType.BROKER_LOGGER, "1", ("a", SET, "1")), REQUEST, "Unknown resource type 8"),
        (
            resource(BROKER, "1", ("min.insync.replicas", SET, "2")),
            CONFIG,
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
        ),
        (
            resource(BROKER, "", ("min.insync.replicas", DELETE, None)),
            CONFIG,
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.",
        ),
    ],
)
def test_invalid_config_changes_are_rejected(
    controller: RandomController, resource: AlterConfigsResource, code: ErrorCode, message: str
) -> None:
    before = controller.image
    assert alter(controller, resource) == [
        AlterConfigsResourceResponse(code, message, resource.resource_type, resource.resource_name)
    ]
    assert controller.image is before


def test_alter_configs_rejects_duplicate_resources(controller: RandomController) -> None:
    change = resource(TOPIC, "a", ("retention.ms", SET, "1"))
    assert [result.error_message for result in alter(controller, change, change)] == [
        "Each resource must appear at most once."
    ] * 2


def test_changing_min_insync_replicas_clears_the_eligible_leader_replicas(controller: RandomController) -> None:
    alter(controller, resource(TOPIC, "a", ("min.insync.replicas", SET, "2")))
    assert controller.batches[-1][1][-1] == r.ClearElrRecord("a")
    alter(controller, resource(BROKER, "", ("min.insync.replicas", SET, "2")))
    assert controller.batches[-1][1][-1] == r.ClearElrRecord("")
    alter(controller, resource(TOPIC, "a", ("min.insync.replicas", DELETE, None)))
    assert controller.batches[-1][1] == (r.ConfigRecord(TOPIC, "a", "min.insync.replicas", None), r.ClearElrRecord("a"))


def test_per_broker_min_insync_replicas_is_allowed_if_elr_is_disabled() -> None:
    controller = RandomController(0, elr=False)
    controller.add_brokers(1)
    alter(controller, resource(BROKER, "1", ("min.insync.replicas", SET, "2")))
    assert controller.batches[-1][1] == (r.ConfigRecord(BROKER, "1", "min.insync.replicas", "2"),)


def test_legacy_alter_configs_replaces_all_configs(controller: RandomController) -> None:
    alter(controller, resource(TOPIC, "a", ("retention.ms", SET, "1"), ("flush.ms", SET, "2")))
    assert replace(controller, TOPIC, "a", flush_ms="3", segment_ms="4") == legacy.AlterConfigsResourceResponse(
        0, None, TOPIC, "a"
    )
    assert controller.image.config(TOPIC, "a") == {"flush.ms": "3", "segment.ms": "4"}


def test_legacy_alter_configs_cannot_remove_cluster_min_isr_with_elr(controller: RandomController) -> None:
    rejected = replace(controller, BROKER, "", log_cleaner_threads="2")
    assert rejected.error_message == "Cluster-level min.insync.replicas cannot be removed while ELR is enabled."
    assert replace(controller, BROKER, "", log_cleaner_threads="2", min_insync_replicas="1").error_code == 0


def test_legacy_alter_configs_rejects_null_values(controller: RandomController) -> None:
    assert replace(controller, TOPIC, "a", flush_ms=None).error_message == "Null value not supported for : flush.ms"
