"""`Changes` reports a topic that differs from its acknowledged state."""

from uuid import UUID

from kcli_protocol.ids import LeaderEpoch, NodeId, TopicId
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.metadata.metadata_records import ConfigRecord, PartitionRecord, TopicRecord
from tests.sim.quorum_changes import CONFIG, TOPIC, Changes

ID, ONE = TopicId(UUID(int=500)), NodeId(1)
MADE = (
    TopicRecord("t", ID),
    PartitionRecord(0, ID, (ONE,), (ONE,), leader=ONE, leader_epoch=LeaderEpoch(0), partition_epoch=0),
)


def test_metadata_checker_accepts_a_topic_that_matches_its_acknowledged_creation() -> None:
    changes = Changes()
    changes.made("t", 1)
    assert changes.problems(apply_records(Image(), MADE), "t") == []


def test_unrequested_config_and_partition_count_changes_are_reported() -> None:
    changes = Changes()
    changes.made("t", 2)
    image = apply_records(Image(), (*MADE, ConfigRecord(TOPIC, "t", CONFIG, "5")))
    assert changes.problems(image, "t") == [
        "t has retention.ms 5, which must be one of ['None']",
        "t has partitions 1, which must be one of ['2']",
    ]
