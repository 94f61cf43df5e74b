"""Protocol messages behave like dataclasses."""

import pickle
from dataclasses import asdict, fields, is_dataclass, replace

import pytest

from kcli_protocol.messages.fetch import FetchRequest, ReplicaState
from kcli_protocol.messages.metadata import MetadataRequest, MetadataRequestTopic, MetadataResponseBroker


def test_messages_behave_like_dataclasses() -> None:
    topic = MetadataRequestTopic(name="orders")
    assert is_dataclass(topic)
    assert [field.name for field in fields(MetadataRequestTopic)] == ["topic_id", "name"]
    assert replace(topic, name="audit") == MetadataRequestTopic(topic.topic_id, "audit") != topic
    assert topic != MetadataResponseBroker()
    assert asdict(MetadataRequest([topic]))["topics"][0]["name"] == "orders"
    assert repr(MetadataResponseBroker(1, "here", 9092)) == (
        "MetadataResponseBroker(node_id=1, host='here', port=9092, rack=None)"
    )


def test_protocol_messages_reject_misspelled_field_names() -> None:
    topic = MetadataRequestTopic()
    with pytest.raises(AttributeError):
        topic.nmae = "orders"  # type: ignore[attr-defined]
    with pytest.raises(TypeError):
        MetadataRequestTopic(nmae="orders")  # type: ignore[call-arg]


@pytest.mark.parametrize("sent", [MetadataRequestTopic(name="orders"), ReplicaState(1, 2)])
def test_messages_can_be_pickled(sent: object) -> None:
    assert pickle.loads(pickle.dumps(sent)) == sent


def test_shared_defaults_cannot_be_changed() -> None:
    with pytest.raises(AttributeError, match="ReplicaState cannot be changed"):
        FetchRequest().replica_state.replica_id = 1  # type: ignore[misc]
    assert replace(ReplicaState(1, 2), replica_id=3) == ReplicaState(3, 2)
