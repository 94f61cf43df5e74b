"""The request fields that some versions lack: which of them a request may lose, and which options set them.

The encoder silently drops such a field, so a guard or a filter can vanish on an older broker.
"""

from dataclasses import fields
from typing import NamedTuple

from kcli_protocol.schema import Struct
from tests.campaigns.interrupted_changes.scenarios import CREATE_TOKEN

BOTH_FORMS = "kcli sets the old and the new form, and each version has one of them."
ONLY_CHECKED = "The coordinator only compares it with the result of JoinGroup."
HARMLESS = {
    "DeleteTopicsRequest.topic_names": BOTH_FORMS,
    "DeleteTopicsRequest.topics": BOTH_FORMS,
    "DescribeClusterRequest.include_fenced_brokers": "Commands find stopped brokers by their replicas instead.",
    "FeatureUpdateKey.allow_downgrade": BOTH_FORMS,
    "FeatureUpdateKey.upgrade_type": BOTH_FORMS,
    "FetchTopic.topic": BOTH_FORMS,
    "FetchTopic.topic_id": BOTH_FORMS,
    "LeaveGroupRequest.member_id": BOTH_FORMS,
    "ListOffsetsRequest.timeout_ms": "It limits only lookups in tiered storage, and kcli has its own timeout.",
    "OffsetCommitRequestTopic.name": "kcli uses version 10 only if it has the id of each topic.",
    "OffsetCommitRequestTopic.topic_id": "Before it commits by name, kcli asks the coordinator for the topic's id.",
    "OffsetFetchRequest.require_stable": "Kafka 2.4 cannot wait for pending offsets. Java's consumer drops it, too.",
    "ShareFetchRequest.share_acquire_mode": "Kafka marks it as ignorable: the broker then delivers whole batches.",
    "SyncGroupRequest.protocol_name": ONLY_CHECKED,
    "SyncGroupRequest.protocol_type": ONLY_CHECKED,
    "TopicProduceData.name": BOTH_FORMS,
    "TopicProduceData.topic_id": BOTH_FORMS,
}
# These losses do mislead, but a fix would reject command lines that succeed today. The manual names them.
TOLERATED = {
    "DescribeClusterRequest.endpoint_type": "Before Kafka 3.7, a broker passes for a --bootstrap-controller.",
}


class Option(NamedTuple):
    """A command line that sets `field` on the current release. `release` has the field's API, but not the field."""

    line: str
    field: str
    release: str


OPTIONS = (
    Option("reassign execute plan.json --disallow-replication-factor-change", "allow_replication_factor_change", "3.9"),
    Option(f"{CREATE_TOKEN} --owner-principal User:bob", "owner_principal_name", "2.8"),
    Option("cluster list-endpoints -C {address} --command-config ann.properties", "endpoint_type", "2.8"),
    Option("cluster list-endpoints --include-fenced-brokers", "include_fenced_brokers", "3.9"),
    Option("transactions list --duration-filter 1", "duration_filter", "3.7"),
    Option("transactions list --transactional-id-pattern bank", "transactional_id_pattern", "3.9"),
    Option("features downgrade --feature transaction.version=1 --dry-run", "validate_only", "2.8"),
    Option("features downgrade --feature transaction.version=1 --unsafe", "upgrade_type", "2.8"),
    Option("topics --describe --topic-id AAAAAAAAAAAAAAAAAAABAg", "topic_id", "2.6"),
    Option("consume orders --group fresh --from-beginning --max-messages 1", "require_stable", "2.4"),
    Option("produce bystander --value 1 --command-property transactional.id=load", "topic_id", "2.4"),
    Option("configs --describe --entity-type groups", "resource_types", "4.0"),
    Option(
        "console-share-consumer --topic orders --group jobs --max-messages 1"
        " --command-property share.acquire.mode=record_limit",
        "share_acquire_mode",
        "4.1",
    ),
    Option("streams-groups --describe --group app --topology", "include_topology_description", "4.3"),
)


class FieldUse(NamedTuple):
    """A field that does not have its default value. Its name begins with that of its struct."""

    name: str
    is_lost: bool


def field_uses(message, struct):
    """Yield the fields that a message sets, at any depth. `struct` is the version in which it is encoded."""
    encoded = {field.name: field for field in struct.fields}
    defaults = struct.make()
    for name in (field.name for field in fields(message)):
        value = getattr(message, name)
        default = getattr(defaults, name)
        # A null string has no value to lose. A null array does: it usually selects everything.
        if value == default or (value, default) in (([], ()), (None, "")):
            continue
        yield FieldUse(f"{struct.name}.{name}", is_lost=name not in encoded)
        if value is not None and name in encoded and isinstance(encoded[name].type, Struct):
            for entry in value if encoded[name].array else [value]:
                yield from field_uses(entry, encoded[name].type)


def harmful_losses(uses):
    return sorted({use.name for use in uses if use.is_lost} - HARMLESS.keys() - TOLERATED.keys())
