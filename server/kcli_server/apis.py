"""The table of APIs: which ones this server answers, on which listeners, and with which authorization.

ApiVersions, the documentation and tests use this table. A new API needs a message, a handler and a row. The module of a
handler is imported at its first request.

Source: KIP-35 (ApiVersions); KafkaApis and ControllerApis of Apache Kafka, and the KIPs of each API (rights).
"""

from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from inspect import iscoroutinefunction
from typing import Any

from kcli_protocol import api as wire
from kcli_protocol.acls import Operation as Op
from kcli_protocol.frames import response_frame, response_head
from kcli_protocol.values import value_class
from kcli_server.authorization import cluster_rules, group_rules, token_rules, topic_rules, transaction_rules
from kcli_server.authorization.filtered_request import AuthorizationRule
from kcli_server.broker.broker import Broker
from kcli_server.net.service import Bytes
from kcli_server.request_context import RequestContext

PRODUCE, FETCH, JOIN_GROUP, SYNC_GROUP = 0, 1, 11, 14
API_VERSIONS, WRITE_TXN_MARKERS, ENVELOPE, SHARE_FETCH = 18, 27, 58, 78
BROKER, CONTROLLER = 1, 2  # the planes: whose listeners an API is served on
BOTH = BROKER | CONTROLLER


@value_class
class Api:
    """One row of the table of APIs.

    handler             a module in kcli_server/handlers
    rights              the authorization that it needs
    forwarded           answered by the active controller; brokers forward it (KIP-590)
    timed               refused if the client's timeout is not positive
    shared              the broker's handler does its part first, and forwards the rest itself
    controller_handler  another handler, for nodes only, on a controller's listener
    stages              appends, and leaves the write to the end of the socket read (broker/staged_writes.py)
    """

    key: int
    handler: str
    rights: AuthorizationRule
    planes: int = BROKER
    forwarded: bool = False
    timed: bool = False
    shared: bool = False
    controller_handler: str | None = None
    stages: bool = False

    @property
    def versions(self) -> tuple[int, int]:
        return wire.served_versions(self.key)


TABLE: Mapping[int, Api] = {
    api.key: api
    for api in (
        Api(0, "produce", topic_rules.produce, stages=True),
        Api(1, "fetch", topic_rules.fetch, BOTH, controller_handler="fetch_metadata_log"),
        Api(2, "list_offsets", topic_rules.require_on_topics("topics", Op.DESCRIBE)),
        Api(3, "metadata", topic_rules.metadata),
        Api(8, "offset_commit", group_rules.require_on_group(Op.READ, topics=Op.READ), stages=True),
        Api(9, "offset_fetch", group_rules.offset_fetch),
        Api(10, "find_coordinator", group_rules.find_coordinator),
        Api(11, "join_group", group_rules.require_on_group(Op.READ)),
        Api(12, "heartbeat", group_rules.require_on_group(Op.READ)),
        Api(13, "leave_group", group_rules.require_on_group(Op.READ)),
        Api(14, "sync_group", group_rules.require_on_group(Op.READ)),
        Api(15, "describe_groups", group_rules.describe_classic),
        Api(16, "list_groups", group_rules.list_groups),
        Api(17, "sasl_handshake", cluster_rules.allow_everybody, BOTH),
        Api(18, "api_versions", cluster_rules.allow_everybody, BOTH),
        Api(19, "create_topics", topic_rules.create_topics, BOTH, forwarded=True, timed=True),
        Api(20, "delete_topics", topic_rules.delete_topics, BOTH, forwarded=True, timed=True),
        Api(21, "delete_records", topic_rules.require_on_topics("topics", Op.DELETE)),
        Api(22, "init_producer_id", transaction_rules.init_producer_id),
        Api(23, "offset_for_leader_epoch", topic_rules.require_on_topics("topics", Op.DESCRIBE, Op.CLUSTER_ACTION)),
        Api(24, "add_partitions_to_txn", transaction_rules.add_partitions),
        Api(25, "add_offsets_to_txn", transaction_rules.add_offsets),
        Api(26, "end_txn", transaction_rules.end_transaction),
        Api(27, "write_txn_markers", cluster_rules.require_on_cluster(Op.ALTER, Op.CLUSTER_ACTION)),
        Api(28, "txn_offset_commit", transaction_rules.commit_offsets),
        Api(29, "describe_acls", cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH),
        Api(30, "create_acls", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(31, "delete_acls", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(32, "describe_configs", cluster_rules.require_on_configs(Op.DESCRIBE_CONFIGS), BOTH),
        Api(33, "alter_configs", cluster_rules.require_on_configs(Op.ALTER_CONFIGS), BOTH, forwarded=True, shared=True),
        Api(34, "alter_replica_log_dirs", cluster_rules.alter_replica_log_dirs),
        Api(35, "describe_log_dirs", cluster_rules.require_on_cluster(Op.DESCRIBE)),
        Api(36, "sasl_authenticate", cluster_rules.allow_everybody, BOTH),
        Api(
            37, "create_partitions", topic_rules.require_on_topics("topics", Op.ALTER), BOTH, forwarded=True, timed=True
        ),
        Api(38, "create_delegation_token", token_rules.create_token, BOTH, forwarded=True, shared=True),
        Api(39, "renew_delegation_token", cluster_rules.allow_everybody, BOTH, forwarded=True, shared=True),
        Api(40, "expire_delegation_token", cluster_rules.allow_everybody, BOTH, forwarded=True, shared=True),
        Api(41, "describe_delegation_token", token_rules.describe_tokens, BOTH),
        Api(42, "delete_groups", group_rules.delete_groups),
        Api(43, "elect_leaders", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True, timed=True),
        Api(
            44,
            "incremental_alter_configs",
            cluster_rules.require_on_configs(Op.ALTER_CONFIGS),
            BOTH,
            forwarded=True,
            shared=True,
        ),
        Api(
            45,
            "alter_partition_reassignments",
            cluster_rules.require_on_cluster(Op.ALTER),
            BOTH,
            forwarded=True,
            timed=True,
        ),
        Api(46, "list_partition_reassignments", cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH, forwarded=True),
        Api(47, "offset_delete", group_rules.require_on_group(Op.DELETE, topics=Op.READ)),
        Api(48, "describe_client_quotas", cluster_rules.require_on_cluster(Op.DESCRIBE_CONFIGS)),
        Api(49, "alter_client_quotas", cluster_rules.require_on_cluster(Op.ALTER_CONFIGS), BOTH, forwarded=True),
        Api(50, "describe_user_scram_credentials", cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH),
        Api(51, "alter_user_scram_credentials", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(52, "vote", cluster_rules.nodes_only, CONTROLLER),
        Api(53, "begin_quorum_epoch", cluster_rules.nodes_only, CONTROLLER),
        Api(54, "end_quorum_epoch", cluster_rules.nodes_only, CONTROLLER),
        Api(55, "describe_quorum", cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH, forwarded=True),
        Api(56, "alter_partition", cluster_rules.nodes_only, CONTROLLER),
        Api(57, "update_features", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(58, "envelope", cluster_rules.nodes_only, CONTROLLER),
        Api(59, "fetch_snapshot", cluster_rules.nodes_only, CONTROLLER),
        Api(60, "describe_cluster", cluster_rules.describe_cluster, BOTH),
        Api(61, "describe_producers", topic_rules.require_on_topics("topics", Op.READ)),
        Api(62, "broker_registration", cluster_rules.nodes_only, CONTROLLER),
        Api(63, "broker_heartbeat", cluster_rules.nodes_only, CONTROLLER),
        Api(64, "unregister_broker", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(65, "describe_transactions", transaction_rules.describe_transactions),
        Api(66, "list_transactions", topic_rules.list_transactions),
        Api(67, "allocate_producer_ids", cluster_rules.nodes_only, CONTROLLER),
        Api(68, "consumer_group_heartbeat", group_rules.heartbeat),
        Api(69, "consumer_group_describe", group_rules.describe_consumers),
        Api(70, "controller_registration", cluster_rules.nodes_only, CONTROLLER),
        Api(71, "get_telemetry_subscriptions", cluster_rules.allow_everybody),
        Api(72, "push_telemetry", cluster_rules.allow_everybody),
        Api(73, "assign_replicas_to_dirs", cluster_rules.nodes_only, CONTROLLER),
        Api(74, "list_config_resources", cluster_rules.require_on_cluster(Op.DESCRIBE_CONFIGS)),
        Api(75, "describe_topic_partitions", topic_rules.describe_topic_partitions),
        Api(76, "share_group_heartbeat", group_rules.heartbeat),
        Api(77, "share_group_describe", group_rules.describe_shares),
        Api(78, "share_fetch", group_rules.require_group_read),
        Api(79, "share_acknowledge", group_rules.require_group_read),
        Api(80, "add_raft_voter", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(81, "remove_raft_voter", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(82, "update_raft_voter", cluster_rules.nodes_only, CONTROLLER),
        Api(83, "initialize_share_group_state", cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(84, "read_share_group_state", cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(85, "write_share_group_state", cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(86, "delete_share_group_state", cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(87, "read_share_group_state_summary", cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(88, "streams_group_heartbeat", group_rules.streams_heartbeat),
        Api(89, "streams_group_describe", group_rules.describe_streams),
        Api(90, "describe_share_group_offsets", group_rules.describe_share_offsets),
        Api(91, "alter_share_group_offsets", group_rules.alter_share_offsets),
        Api(92, "delete_share_group_offsets", group_rules.delete_share_offsets),
        Api(93, "streams_group_topology_description_update", group_rules.require_group_read),
        Api(94, "unregister_controller", cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(10714, "read_telemetry", cluster_rules.require_on_cluster(Op.DESCRIBE)),
        Api(10966, "get_replica_log_info", cluster_rules.nodes_only),
    )
}


@cache
def advertised(plane: int) -> Mapping[int, tuple[int, int]]:
    """The lowest and the highest version that listeners of this plane advertise, by API key.

    Produce is advertised from version 0, although it is served from 3 on: librdkafka up to 2.8 believes that a broker
    without the oldest versions cannot compress (KIP-896, KAFKA-18659).
    """
    served = {key: api.versions for key, api in TABLE.items() if api.planes & plane}
    return served | {PRODUCE: (0, served[PRODUCE][1])} if PRODUCE in served else served


@value_class
class Route:
    """One (API, version), ready to run."""

    api: Api
    version: int
    handle: Callable[[Broker, RequestContext, Any], Any]
    response_header_version: int
    name: str  # of the handler
    rights: AuthorizationRule
    forwarded: bool = False
    takes_turns: bool = False  # each request needs a task, so only some begin in one turn of the loop

    def encode(self, correlation_id: int, response: Any) -> Bytes:
        key, version, header_version = self.api.key, self.version, self.response_header_version
        if key in (FETCH, SHARE_FETCH):  # their records are sent as they are in the log
            pieces = wire.encode_response_pieces(key, version, response)
            # A response without records is one piece, which is cheaper to send than two.
            if len(pieces) == 1:
                return [response_frame(correlation_id, header_version, pieces[0])]
            return [response_head(correlation_id, header_version, sum(map(len, pieces))), *pieces]
        return [response_frame(correlation_id, header_version, wire.encode_response(key, version, response))]


@cache
def route(plane: int, key: int, version: int) -> Route | None:
    """None: not served there."""
    api = TABLE.get(key)
    if api is None or not api.planes & plane or not api.versions[0] <= version <= api.versions[1]:
        return None
    name, rights = api.handler, api.rights
    if plane == CONTROLLER and api.controller_handler is not None:
        name, rights = api.controller_handler, cluster_rules.nodes_only
    handler = import_module(f"kcli_server.handlers.{name}")
    header_version = wire.header_versions(key, version)[1]
    forwarded = api.forwarded and plane == BROKER and not api.shared
    takes_turns = iscoroutinefunction(handler.handle) and key != FETCH
    return Route(api, version, handler.handle, header_version, name, rights, forwarded, takes_turns)
