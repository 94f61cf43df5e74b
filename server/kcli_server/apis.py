"""The table of APIs: which APIs this server serves, on which listeners, and with which authorization.

ApiVersions, the documentation and tests use this table. A new API needs a message, a handler and a row. The module of a
handler is imported at its first request.

Source: KIP-35 (ApiVersions); KafkaApis and ControllerApis of Apache Kafka, and the KIPs of each API (permissions).
"""

from collections.abc import Callable, Mapping
from functools import cache
from importlib import import_module
from inspect import iscoroutinefunction
from typing import Any

from kcli_protocol import api as wire
from kcli_protocol.acls import Operation as Op
from kcli_protocol.api_keys import ApiKey
from kcli_protocol.frames import response_frame, response_head
from kcli_protocol.messages.by_hand import ALL
from kcli_protocol.values import value_class
from kcli_server.authorization import cluster_rules, group_rules, token_rules, topic_rules, transaction_rules
from kcli_server.authorization.filtered_request import AuthorizationRule
from kcli_server.broker.broker import Broker
from kcli_server.net.service import Bytes
from kcli_server.request_context import RequestContext

# The planes: whose listeners serve an API.
BROKER = 1
CONTROLLER = 2

BOTH = BROKER | CONTROLLER


@value_class
class Api:
    """How the server handles one Kafka API: its authorization, listeners and forwarding.

    permissions         the authorization rule for its requests
    forwarded           handled by the active controller; brokers forward it (KIP-590)
    timed               whether a request is rejected if its timeout is not positive
    shared              whether the broker handles part of the request, and forwards the rest to the controller
    controller_handler  a different handler for requests from other nodes on a controller listener
    stages              whether its log writes are deferred until the socket read ends (broker/staged_writes.py)
    """

    key: int
    permissions: AuthorizationRule
    planes: int = BROKER
    forwarded: bool = False
    timed: bool = False
    shared: bool = False
    controller_handler: str | None = None
    stages: bool = False

    @property
    def handler(self) -> str:
        """The name of the API's module in kcli_server/handlers, which equals the name of its messages module."""
        return ALL[self.key][0]

    @property
    def versions(self) -> tuple[int, int]:
        return wire.served_versions(self.key)


TABLE: Mapping[int, Api] = {
    api.key: api
    for api in (
        Api(ApiKey.PRODUCE, topic_rules.produce, stages=True),
        Api(ApiKey.FETCH, topic_rules.fetch, BOTH, controller_handler="fetch_metadata_log"),
        Api(ApiKey.LIST_OFFSETS, topic_rules.require_on_topics("topics", Op.DESCRIBE)),
        Api(ApiKey.METADATA, topic_rules.metadata),
        Api(ApiKey.OFFSET_COMMIT, group_rules.require_on_group(Op.READ, topics=Op.READ), stages=True),
        Api(ApiKey.OFFSET_FETCH, group_rules.offset_fetch),
        Api(ApiKey.FIND_COORDINATOR, group_rules.find_coordinator),
        Api(ApiKey.JOIN_GROUP, group_rules.require_on_group(Op.READ)),
        Api(ApiKey.HEARTBEAT, group_rules.require_on_group(Op.READ)),
        Api(ApiKey.LEAVE_GROUP, group_rules.require_on_group(Op.READ)),
        Api(ApiKey.SYNC_GROUP, group_rules.require_on_group(Op.READ)),
        Api(ApiKey.DESCRIBE_GROUPS, group_rules.describe_classic),
        Api(ApiKey.LIST_GROUPS, group_rules.list_groups),
        Api(ApiKey.SASL_HANDSHAKE, cluster_rules.allow_everybody, BOTH),
        Api(ApiKey.API_VERSIONS, cluster_rules.allow_everybody, BOTH),
        Api(ApiKey.CREATE_TOPICS, topic_rules.create_topics, BOTH, forwarded=True, timed=True),
        Api(ApiKey.DELETE_TOPICS, topic_rules.delete_topics, BOTH, forwarded=True, timed=True),
        Api(ApiKey.DELETE_RECORDS, topic_rules.require_on_topics("topics", Op.DELETE)),
        Api(ApiKey.INIT_PRODUCER_ID, transaction_rules.init_producer_id),
        Api(ApiKey.OFFSET_FOR_LEADER_EPOCH, topic_rules.require_on_topics("topics", Op.DESCRIBE, Op.CLUSTER_ACTION)),
        Api(ApiKey.ADD_PARTITIONS_TO_TXN, transaction_rules.add_partitions),
        Api(ApiKey.ADD_OFFSETS_TO_TXN, transaction_rules.add_offsets),
        Api(ApiKey.END_TXN, transaction_rules.end_transaction),
        Api(ApiKey.WRITE_TXN_MARKERS, cluster_rules.require_on_cluster(Op.ALTER, Op.CLUSTER_ACTION)),
        Api(ApiKey.TXN_OFFSET_COMMIT, transaction_rules.commit_offsets),
        Api(ApiKey.DESCRIBE_ACLS, cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH),
        Api(ApiKey.CREATE_ACLS, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.DELETE_ACLS, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.DESCRIBE_CONFIGS, cluster_rules.require_on_configs(Op.DESCRIBE_CONFIGS), BOTH),
        Api(
            ApiKey.ALTER_CONFIGS, cluster_rules.require_on_configs(Op.ALTER_CONFIGS), BOTH, forwarded=True, shared=True
        ),
        Api(ApiKey.ALTER_REPLICA_LOG_DIRS, cluster_rules.alter_replica_log_dirs),
        Api(ApiKey.DESCRIBE_LOG_DIRS, cluster_rules.require_on_cluster(Op.DESCRIBE)),
        Api(ApiKey.SASL_AUTHENTICATE, cluster_rules.allow_everybody, BOTH),
        Api(
            ApiKey.CREATE_PARTITIONS,
            topic_rules.require_on_topics("topics", Op.ALTER),
            BOTH,
            forwarded=True,
            timed=True,
        ),
        Api(ApiKey.CREATE_DELEGATION_TOKEN, token_rules.create_token, BOTH, forwarded=True, shared=True),
        Api(ApiKey.RENEW_DELEGATION_TOKEN, cluster_rules.allow_everybody, BOTH, forwarded=True, shared=True),
        Api(ApiKey.EXPIRE_DELEGATION_TOKEN, cluster_rules.allow_everybody, BOTH, forwarded=True, shared=True),
        Api(ApiKey.DESCRIBE_DELEGATION_TOKEN, token_rules.describe_tokens, BOTH),
        Api(ApiKey.DELETE_GROUPS, group_rules.delete_groups),
        Api(ApiKey.ELECT_LEADERS, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True, timed=True),
        Api(
            ApiKey.INCREMENTAL_ALTER_CONFIGS,
            cluster_rules.require_on_configs(Op.ALTER_CONFIGS),
            BOTH,
            forwarded=True,
            shared=True,
        ),
        Api(
            ApiKey.ALTER_PARTITION_REASSIGNMENTS,
            cluster_rules.require_on_cluster(Op.ALTER),
            BOTH,
            forwarded=True,
            timed=True,
        ),
        Api(ApiKey.LIST_PARTITION_REASSIGNMENTS, cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH, forwarded=True),
        Api(ApiKey.OFFSET_DELETE, group_rules.require_on_group(Op.DELETE, topics=Op.READ)),
        Api(ApiKey.DESCRIBE_CLIENT_QUOTAS, cluster_rules.require_on_cluster(Op.DESCRIBE_CONFIGS)),
        Api(ApiKey.ALTER_CLIENT_QUOTAS, cluster_rules.require_on_cluster(Op.ALTER_CONFIGS), BOTH, forwarded=True),
        Api(ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS, cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH),
        Api(ApiKey.ALTER_USER_SCRAM_CREDENTIALS, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.VOTE, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.BEGIN_QUORUM_EPOCH, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.END_QUORUM_EPOCH, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.DESCRIBE_QUORUM, cluster_rules.require_on_cluster(Op.DESCRIBE), BOTH, forwarded=True),
        Api(ApiKey.ALTER_PARTITION, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.UPDATE_FEATURES, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.ENVELOPE, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.FETCH_SNAPSHOT, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.DESCRIBE_CLUSTER, cluster_rules.describe_cluster, BOTH),
        Api(ApiKey.DESCRIBE_PRODUCERS, topic_rules.require_on_topics("topics", Op.READ)),
        Api(ApiKey.BROKER_REGISTRATION, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.BROKER_HEARTBEAT, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.UNREGISTER_BROKER, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.DESCRIBE_TRANSACTIONS, transaction_rules.describe_transactions),
        Api(ApiKey.LIST_TRANSACTIONS, topic_rules.list_transactions),
        Api(ApiKey.ALLOCATE_PRODUCER_IDS, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.CONSUMER_GROUP_HEARTBEAT, group_rules.heartbeat),
        Api(ApiKey.CONSUMER_GROUP_DESCRIBE, group_rules.describe_consumers),
        Api(ApiKey.CONTROLLER_REGISTRATION, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.GET_TELEMETRY_SUBSCRIPTIONS, cluster_rules.allow_everybody),
        Api(ApiKey.PUSH_TELEMETRY, cluster_rules.allow_everybody),
        Api(ApiKey.ASSIGN_REPLICAS_TO_DIRS, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.LIST_CONFIG_RESOURCES, cluster_rules.require_on_cluster(Op.DESCRIBE_CONFIGS)),
        Api(ApiKey.DESCRIBE_TOPIC_PARTITIONS, topic_rules.describe_topic_partitions),
        Api(ApiKey.SHARE_GROUP_HEARTBEAT, group_rules.heartbeat),
        Api(ApiKey.SHARE_GROUP_DESCRIBE, group_rules.describe_shares),
        Api(ApiKey.SHARE_FETCH, group_rules.require_group_read),
        Api(ApiKey.SHARE_ACKNOWLEDGE, group_rules.require_group_read),
        Api(ApiKey.ADD_RAFT_VOTER, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.REMOVE_RAFT_VOTER, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.UPDATE_RAFT_VOTER, cluster_rules.nodes_only, CONTROLLER),
        Api(ApiKey.INITIALIZE_SHARE_GROUP_STATE, cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(ApiKey.READ_SHARE_GROUP_STATE, cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(ApiKey.WRITE_SHARE_GROUP_STATE, cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(ApiKey.DELETE_SHARE_GROUP_STATE, cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(ApiKey.READ_SHARE_GROUP_STATE_SUMMARY, cluster_rules.require_on_cluster(Op.CLUSTER_ACTION)),
        Api(ApiKey.STREAMS_GROUP_HEARTBEAT, group_rules.streams_heartbeat),
        Api(ApiKey.STREAMS_GROUP_DESCRIBE, group_rules.describe_streams),
        Api(ApiKey.DESCRIBE_SHARE_GROUP_OFFSETS, group_rules.describe_share_offsets),
        Api(ApiKey.ALTER_SHARE_GROUP_OFFSETS, group_rules.alter_share_offsets),
        Api(ApiKey.DELETE_SHARE_GROUP_OFFSETS, group_rules.delete_share_offsets),
        Api(ApiKey.STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE, group_rules.require_group_read),
        Api(ApiKey.UNREGISTER_CONTROLLER, cluster_rules.require_on_cluster(Op.ALTER), BOTH, forwarded=True),
        Api(ApiKey.READ_TELEMETRY, cluster_rules.require_on_cluster(Op.DESCRIBE)),
        Api(ApiKey.GET_REPLICA_LOG_INFO, cluster_rules.nodes_only),
    )
}


@cache
def advertised(plane: int) -> Mapping[int, tuple[int, int]]:
    """The lowest and the highest version that listeners of this plane advertise, by API key.

    Produce is advertised from version 0, although it is served from 3 on: librdkafka up to 2.8 believes that a broker
    without the oldest versions cannot compress (KIP-896, KAFKA-18659).
    """
    served = {key: api.versions for key, api in TABLE.items() if api.planes & plane}
    return served | {ApiKey.PRODUCE: (0, served[ApiKey.PRODUCE][1])} if ApiKey.PRODUCE in served else served


@value_class
class Route:
    """The resolved handler, authorization rule and response encoding for one version of an API."""

    api: Api
    version: int
    handle: Callable[[Broker, RequestContext, Any], Any]
    response_header_version: int
    name: str  # of the handler
    permissions: AuthorizationRule
    forwarded: bool = False
    takes_turns: bool = False  # each request needs a task, so only some begin in one turn of the loop

    def encode(self, correlation_id: int, response: Any) -> Bytes:
        key = self.api.key
        version = self.version
        header_version = self.response_header_version
        if key in (ApiKey.FETCH, ApiKey.SHARE_FETCH):  # their records are sent as they are in the log
            pieces = wire.encode_response_pieces(key, version, response)
            # A response without records is one piece, which is cheaper to send than two.
            if len(pieces) == 1:
                return [response_frame(correlation_id, header_version, pieces[0])]
            return [response_head(correlation_id, header_version, sum(map(len, pieces))), *pieces]
        return [response_frame(correlation_id, header_version, wire.encode_response(key, version, response))]


@cache
def route(plane: int, key: int, version: int) -> Route | None:
    """Return the route for an API version on broker or controller listeners, or None if it is not served there."""
    api = TABLE.get(key)
    if api is None or not api.planes & plane or not api.versions[0] <= version <= api.versions[1]:
        return None
    name = api.handler
    permissions = api.permissions
    if plane == CONTROLLER and api.controller_handler is not None:
        name = api.controller_handler
        permissions = cluster_rules.nodes_only
    handler = import_module(f"kcli_server.handlers.{name}")
    header_version = wire.header_versions(key, version)[1]
    forwarded = api.forwarded and plane == BROKER and not api.shared
    takes_turns = iscoroutinefunction(handler.handle) and key != ApiKey.FETCH
    return Route(
        api,
        version,
        handle=handler.handle,
        response_header_version=header_version,
        name=name,
        permissions=permissions,
        forwarded=forwarded,
        takes_turns=takes_turns,
    )
