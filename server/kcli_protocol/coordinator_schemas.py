"""The schemas of coordinator records, in __consumer_offsets, __transaction_state and __share_group_state.

    schemas("GROUPS")[1]      # the key and the values, by version, of an OffsetCommit, for `kcli_protocol.schema_text`

Each entry lists a record type's number and name, its key, and its value by version, in the notation of Kafka's schemas.
`$name` refers to SHARED. A serialized key begins with the type's number, a value with its version.
"""

import re
from collections.abc import Mapping
from functools import cache
from string import Template
from typing import NamedTuple

SHARED = {
    "batches": "compact []{first_offset int64, last_offset int64, delivery_state int8, delivery_count int16, <tags>}",
    "current": "compact []{topic_id uuid, partitions compact []int32, <tags 0: assignment_epochs compact []int32>}",
    "pairs": "compact []{key compact string, value compact string, <tags>}",
    "places": "compact []{topic_id uuid, partitions compact []int32, <tags>}",
    "target": "compact []{subtopology_id compact string, partitions compact []int32, <tags>}",
    "tasks": "compact []{subtopology_id compact string, partitions compact []int32,"
    " <tags 0: assignment_epochs compact []int32>}",
}

GROUPS = """
0 LegacyOffsetCommit
  key group string, topic string, partition int32
  0 offset int64, metadata string, commit_timestamp int64
1 OffsetCommit
  key group string, topic string, partition int32
  0 offset int64, metadata string, commit_timestamp int64
  1 offset int64, metadata string, commit_timestamp int64, expire_timestamp int64
  2 offset int64, metadata string, commit_timestamp int64
  3 offset int64, leader_epoch int32, metadata string, commit_timestamp int64
  4 offset int64, leader_epoch int32, metadata compact string, commit_timestamp int64, <tags 0: topic_id uuid>
2 GroupMetadata
  key group string
  0 protocol_type string, generation int32, protocol nullable string, leader nullable string, members []{member_id
    string, client_id string, client_host string, session_timeout int32, subscription bytes, assignment bytes}
  1 protocol_type string, generation int32, protocol nullable string, leader nullable string, members []{member_id
    string, client_id string, client_host string, rebalance_timeout int32, session_timeout int32, subscription
    bytes, assignment bytes}
  2 protocol_type string, generation int32, protocol nullable string, leader nullable string,
    current_state_timestamp int64, members []{member_id string, client_id string, client_host string,
    rebalance_timeout int32, session_timeout int32, subscription bytes, assignment bytes}
  3 protocol_type string, generation int32, protocol nullable string, leader nullable string,
    current_state_timestamp int64, members []{member_id string, group_instance_id nullable string, client_id string,
    client_host string, rebalance_timeout int32, session_timeout int32, subscription bytes, assignment bytes}
  4 protocol_type compact string, generation int32, protocol compact nullable string, leader compact nullable
    string, current_state_timestamp int64, members compact []{member_id compact string, group_instance_id compact
    nullable string, client_id compact string, client_host compact string, rebalance_timeout int32, session_timeout
    int32, subscription compact bytes, assignment compact bytes, <tags>}, <tags>
3 ConsumerGroupMetadata
  key group_id string
  0 epoch int32, <tags 0: metadata_hash int64>
4 ConsumerGroupPartitionMetadata
  key group_id string
  0 topics compact []{topic_id uuid, topic_name compact string, num_partitions int32, partition_metadata compact
    []{partition int32, racks compact []compact string, <tags>}, <tags>}, <tags>
5 ConsumerGroupMemberMetadata
  key group_id string, member_id string
  0 instance_id compact nullable string, rack_id compact nullable string, client_id compact string, client_host
    compact string, subscribed_topic_names compact []compact string, subscribed_topic_regex compact nullable string,
    rebalance_timeout_ms int32, server_assignor compact nullable string, <tags 0: classic_member_metadata nullable
    {session_timeout_ms int32, supported_protocols compact []{name compact string, metadata compact bytes, <tags>},
    <tags>}>
6 ConsumerGroupTargetAssignmentMetadata
  key group_id string
  0 assignment_epoch int32, <tags 0: assignment_timestamp int64>
7 ConsumerGroupTargetAssignmentMember
  key group_id string, member_id string
  0 topic_partitions $places, <tags>
8 ConsumerGroupCurrentMemberAssignment
  key group_id string, member_id string
  0 member_epoch int32, previous_member_epoch int32, state int8, assigned_partitions $current,
    partitions_pending_revocation $current, <tags>
10 ShareGroupMemberMetadata
  key group_id string, member_id string
  0 rack_id compact nullable string, client_id compact string, client_host compact string, subscribed_topic_names
    compact []compact string, <tags>
11 ShareGroupMetadata
  key group_id string
  0 epoch int32, metadata_hash int64, <tags>
12 ShareGroupTargetAssignmentMetadata
  key group_id string
  0 assignment_epoch int32, <tags 0: assignment_timestamp int64>
13 ShareGroupTargetAssignmentMember
  key group_id string, member_id string
  0 topic_partitions $places, <tags>
14 ShareGroupCurrentMemberAssignment
  key group_id string, member_id string
  0 member_epoch int32, previous_member_epoch int32, state int8, assigned_partitions $places, <tags>
15 ShareGroupStatePartitionMetadata
  key group_id string
  0 initializing_topics compact []{topic_id uuid, topic_name compact string, partitions compact []int32, <tags>},
    initialized_topics compact []{topic_id uuid, topic_name compact string, partitions compact []int32, <tags>},
    deleting_topics compact []{topic_id uuid, topic_name compact string, <tags>}, <tags>
16 ConsumerGroupRegularExpression
  key group_id string, regular_expression string
  0 topics compact []compact string, version int64, timestamp int64, <tags>
17 StreamsGroupMetadata
  key group_id string
  0 epoch int32, metadata_hash int64, <tags 0: validated_topology_epoch int32, 1: last_assignment_configs $pairs,
    2: stored_description_topology_epoch int32, 3: failed_description_topology_epoch int32>
19 StreamsGroupMemberMetadata
  key group_id string, member_id string
  0 instance_id compact nullable string, rack_id compact nullable string, client_id compact string, client_host
    compact string, rebalance_timeout_ms int32, topology_epoch int32, process_id compact string, user_endpoint
    nullable {host compact string, port uint16, <tags>}, client_tags $pairs, <tags>
20 StreamsGroupTargetAssignmentMetadata
  key group_id string
  0 assignment_epoch int32, <tags 0: assignment_timestamp int64>
21 StreamsGroupTargetAssignmentMember
  key group_id string, member_id string
  0 active_tasks $target, standby_tasks $target, warmup_tasks $target, <tags>
22 StreamsGroupCurrentMemberAssignment
  key group_id string, member_id string
  0 member_epoch int32, previous_member_epoch int32, state int8, active_tasks $tasks, standby_tasks $tasks,
    warmup_tasks $tasks, active_tasks_pending_revocation $tasks, standby_tasks_pending_revocation $tasks,
    warmup_tasks_pending_revocation $tasks, <tags>
23 StreamsGroupTopology
  key group_id string
  0 epoch int32, subtopologies compact []{subtopology_id compact string, source_topics compact []compact string,
    source_topic_regex compact []compact string, state_changelog_topics compact []{name compact string, partitions
    int32, replication_factor int16, topic_configs $pairs, <tags>}, repartition_sink_topics compact []compact
    string, repartition_source_topics compact []{name compact string, partitions int32, replication_factor int16,
    topic_configs $pairs, <tags>}, copartition_groups compact []{source_topics compact []int16, source_topic_regex
    compact []int16, repartition_source_topics compact []int16, <tags>}, <tags>}, <tags>
"""

TRANSACTIONS = """
0 TransactionLog
  key transactional_id string
  0 producer_id int64, producer_epoch int16, transaction_timeout_ms int32, transaction_status int8,
    transaction_partitions nullable []{topic string, partition_ids []int32}, transaction_last_update_timestamp_ms int64,
    transaction_start_timestamp_ms int64
  1 producer_id int64, producer_epoch int16, transaction_timeout_ms int32, transaction_status int8,
    transaction_partitions compact nullable []{topic compact string, partition_ids compact []int32, <tags>},
    transaction_last_update_timestamp_ms int64, transaction_start_timestamp_ms int64, <tags 0: previous_producer_id
    int64, 1: next_producer_id int64, 2: client_transaction_version int16, 3: next_producer_epoch int16>
"""

SHARE_STATE = """
0 ShareSnapshot
  key group_id string, topic_id uuid, partition int32
  0 snapshot_epoch int32, state_epoch int32, leader_epoch int32, start_offset int64, create_timestamp int64,
    write_timestamp int64, state_batches $batches, <tags 0: delivery_complete_count int32>
1 ShareUpdate
  key group_id string, topic_id uuid, partition int32
  0 snapshot_epoch int32, leader_epoch int32, start_offset int64, state_batches $batches, <tags 0:
    delivery_complete_count int32>
"""

LOGS = {"GROUPS": GROUPS, "TRANSACTIONS": TRANSACTIONS, "SHARE_STATE": SHARE_STATE}


class Schema(NamedTuple):
    """The key schema of one coordinator record type, and its value schema for each version."""

    name: str
    key: str
    values: Mapping[int, str]


@cache
def schemas(log: str) -> Mapping[int, Schema]:
    """The schemas of a topic in LOGS, by type number."""
    by_number: dict[int, Schema] = {}
    text = Template(LOGS[log]).substitute(SHARED).replace("\n    ", " ")  # indented lines continue the one before
    for paragraph in re.split(r"\n(?=\d)", text)[1:]:
        head, key, *values = paragraph.strip().split("\n  ")
        number, name = head.split(" ")
        versions = (value.split(" ", 1) for value in values)
        by_number[int(number)] = Schema(name, key.removeprefix("key "), {int(at): fields for at, fields in versions})
    return by_number
