"""Features over sockets, also with older brokers."""

import pytest

from kcli.client.model import NewTopic
from kcli.errors import Refused
from kcli_protocol.errors import ErrorCode
from kcli_protocol.messages.create_topics import CreatableTopicResult, CreateTopicsResponse
from kcli_protocol.messages.unregister_controller import UnregisterControllerResponse
from kcli_protocol.messages.update_features import UpdateFeaturesResponse
from tests.support.scripted import ScriptedBroker
from tests.support.scripted_admin import admin


def test_an_old_broker_is_sent_only_whether_a_level_may_go_down() -> None:
    with (
        ScriptedBroker({"UpdateFeatures": UpdateFeaturesResponse()}, {"UpdateFeatures": (0, 0)}) as broker,
        admin(broker) as kafka,
    ):
        assert kafka.update_features({"metadata.version": 3}, "downgrade") == {"metadata.version": None}
    (update,) = broker.asked[-1][2].feature_updates
    assert (update.feature, update.max_version_level, update.allow_downgrade) == ("metadata.version", 3, True)


def test_a_trial_is_never_a_change() -> None:
    """Version 0 has no dry run: it would carry the request out."""
    with (
        ScriptedBroker({"UpdateFeatures": UpdateFeaturesResponse()}, {"UpdateFeatures": (0, 0)}) as broker,
        admin(broker) as kafka,
    ):
        (answer,) = kafka.update_features({"metadata.version": 3}, "upgrade", validate_only=True).values()
    assert isinstance(answer, Refused)
    assert [name for name, *_ in broker.asked] == ["ApiVersions"]


def test_a_cluster_that_cannot_unregister_controllers_gets_a_message_about_which_version_can() -> None:
    with ScriptedBroker({}) as broker, admin(broker) as kafka, pytest.raises(Refused) as refused:
        kafka.unregister_controller(1)
    assert refused.value.advice == "Apache Kafka 4.4 or newer is needed for this."


def test_a_cluster_with_an_old_metadata_version_gets_advice_on_how_to_raise_it() -> None:
    response = UnregisterControllerResponse(error_code=ErrorCode.UNSUPPORTED_VERSION)
    with (
        ScriptedBroker({"UnregisterController": response}) as broker,
        admin(broker) as kafka,
        pytest.raises(Refused) as refused,
    ):
        kafka.unregister_controller(1)
    assert refused.value.command == ("features", "upgrade", "--release-version", "4.4")


@pytest.mark.parametrize(
    ("setting", "advice"),
    [
        ("remote.copy.lag.ms", "Apache Kafka 4.4 or newer is needed for this config."),
        ("errors.deadletterqueue.topic.name", None),  # it is new, but a setting of groups
    ],
)
def test_an_unknown_setting_comes_with_the_version_that_has_it(setting: str, advice: str | None) -> None:
    message = f"Unknown topic config name: {setting}"
    row = CreatableTopicResult("t", error_code=ErrorCode.INVALID_CONFIG, error_message=message)
    with ScriptedBroker({"CreateTopics": CreateTopicsResponse(topics=[row])}) as broker, admin(broker) as kafka:
        (refused,) = kafka.create_topics([NewTopic("t", configs={setting: "1"})])
    assert refused.advice == advice
