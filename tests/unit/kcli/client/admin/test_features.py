"""The admin client's feature APIs over real sockets, including with older brokers."""

import pytest

from kcli.client.model import NewTopic
from kcli.errors import BrokerError
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsResponse
from kcli_protocol.messages.unregister_controller import UnregisterControllerResponse
from kcli_protocol.messages.update_features import UpdateFeaturesResponse
from tests.support.fake_brokers.scripted import ScriptedBroker
from tests.support.fake_brokers.scripted_admin import admin


def test_update_features_v0_sends_allow_downgrade() -> None:
    with (
        ScriptedBroker({"UpdateFeatures": UpdateFeaturesResponse()}, {"UpdateFeatures": (0, 0)}) as broker,
        admin(broker) as kafka,
    ):
        assert kafka.update_features({"metadata.version": 3}, "downgrade") == {"metadata.version": None}
    (update,) = broker.requests[-1][2].feature_updates
    assert (update.feature, update.max_version_level, update.allow_downgrade) == ("metadata.version", 3, True)


def test_update_features_dry_run_is_not_sent_to_a_v0_broker() -> None:
    """UpdateFeatures v0 has no dry run, so the broker would apply the change."""
    with (
        ScriptedBroker({"UpdateFeatures": UpdateFeaturesResponse()}, {"UpdateFeatures": (0, 0)}) as broker,
        admin(broker) as kafka,
    ):
        (result,) = kafka.update_features({"metadata.version": 3}, "upgrade", validate_only=True).values()
    assert isinstance(result, BrokerError)
    assert [name for name, *_ in broker.requests] == ["ApiVersions"]


def test_unsupported_unregister_controller_advises_kafka_4_4() -> None:
    with ScriptedBroker({}) as broker, admin(broker) as kafka, pytest.raises(BrokerError) as rejected:
        kafka.unregister_controller(1)
    assert rejected.value.advice == "Apache Kafka 4.4 or newer is needed for this."


def test_a_cluster_with_an_old_metadata_version_gets_advice_on_how_to_raise_it() -> None:
    response = UnregisterControllerResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
    with (
        ScriptedBroker({"UnregisterController": response}) as broker,
        admin(broker) as kafka,
        pytest.raises(BrokerError) as rejected,
    ):
        kafka.unregister_controller(1)
    assert rejected.value.command == ("features", "upgrade", "--release-version", "4.4")


@pytest.mark.parametrize(
    ("config", "advice"),
    [
        ("remote.copy.lag.ms", "Apache Kafka 4.4 or newer is needed for this config."),
        ("errors.deadletterqueue.topic.name", None),  # it is new, but a config of groups
    ],
)
def test_unknown_config_error_advises_the_required_kafka_version(config: str, advice: str | None) -> None:
    message = f"Unknown topic config name: {config}"
    topic = CreatableTopicResult("t", error_code=ErrorCode.INVALID_CONFIG, error_message=message)
    with ScriptedBroker({"CreateTopics": CreateTopicsResponse(topics=[topic])}) as broker, admin(broker) as kafka:
        (rejected,) = kafka.create_topics([NewTopic("t", configs={config: "1"})])
    assert rejected.advice == advice
