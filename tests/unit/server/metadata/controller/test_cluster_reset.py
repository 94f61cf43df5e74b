"""What remains of a cluster's metadata after a reset."""

from dataclasses import replace
from uuid import UUID

from kcli_server.metadata import metadata_records as records
from kcli_server.metadata.controller.cluster_reset import RECORDS_PER_DECISION, reset_cluster
from kcli_server.metadata.delta import apply_records
from kcli_server.metadata.image import Image
from kcli_server.model.configs.definition import ResourceType
from kcli_server.model.features import ELR_VERSION, LEVELS, METADATA_VERSION

NODE = records.UserScramCredentialRecord("node", 2, b"salt", b"stored", b"server", 4096)
ADMIN = replace(NODE, name="admin")
NEW_CLUSTER = apply_records(
    Image(),
    [
        records.FeatureLevelRecord(METADATA_VERSION, LEVELS["4.4-IV1"]),
        records.FeatureLevelRecord(ELR_VERSION, 1),
        records.ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", "2"),
        NODE,
        ADMIN,
    ],
)


def reset(image):
    """Apply one reset decision; return the new image, and whether the reset is complete."""
    decision = reset_cluster(image, "2", ["node"], [ADMIN])
    return apply_records(image, decision.records), decision.response


def test_cluster_reset_removes_everything_that_clients_created():
    used_cluster = apply_records(
        NEW_CLUSTER,
        [
            records.TopicRecord("orders", UUID(int=7)),
            records.ConfigRecord(ResourceType.TOPIC, "orders", "retention.ms", "1"),
            records.ConfigRecord(ResourceType.BROKER, "", "min.insync.replicas", "1"),
            records.ConfigRecord(ResourceType.BROKER, "0", "log.retention.ms", "1"),
            records.ConfigRecord(ResourceType.GROUP, "billing", "share.auto.offset.reset", "earliest"),
            records.ClientQuotaRecord((records.QuotaEntity("user", "ann"),), "producer_byte_rate", 1.0),
            records.AccessControlEntryRecord(UUID(int=8)),
            records.DelegationTokenRecord(token_id="token"),
            replace(NODE, name="ann"),
            replace(ADMIN, mechanism=1),
            replace(ADMIN, stored_key=b"of another password"),
        ],
    )
    image, is_done = reset(used_cluster)
    assert is_done
    assert replace(image, offset=NEW_CLUSTER.offset) == NEW_CLUSTER


def test_cluster_reset_removes_many_topics_in_portions():
    topics = [records.TopicRecord(f"t{number}", UUID(int=number + 9)) for number in range(RECORDS_PER_DECISION + 1)]
    image, is_done = reset(apply_records(NEW_CLUSTER, topics))
    assert (len(image.topics), is_done) == (1, False)
    image, is_done = reset(image)
    assert (image.topics, is_done) == ({}, True)
