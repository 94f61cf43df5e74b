"""Which requests a fault rule or a recording concerns."""

import re
from collections.abc import Mapping
from typing import Any, NamedTuple, Self

from kcli_protocol.api_keys import ApiKey
from kcli_protocol.messages.by_hand import ALL
from kcli_server.interception.subjects import KINDS, Subject
from kcli_server.model import software_names
from kcli_server.model.cluster_directory import CONTROL_CLIENT_ID

# The APIs that only nodes use, on the listeners of controllers or of brokers.
NODE_APIS = frozenset(
    {
        ApiKey.VOTE,
        ApiKey.BEGIN_QUORUM_EPOCH,
        ApiKey.END_QUORUM_EPOCH,
        ApiKey.ALTER_PARTITION,
        ApiKey.ENVELOPE,
        ApiKey.FETCH_SNAPSHOT,
        ApiKey.BROKER_REGISTRATION,
        ApiKey.BROKER_HEARTBEAT,
        ApiKey.ALLOCATE_PRODUCER_IDS,
        ApiKey.CONTROLLER_REGISTRATION,
        ApiKey.ASSIGN_REPLICAS_TO_DIRS,
        ApiKey.UPDATE_RAFT_VOTER,
        ApiKey.INITIALIZE_SHARE_GROUP_STATE,
        ApiKey.READ_SHARE_GROUP_STATE,
        ApiKey.WRITE_SHARE_GROUP_STATE,
        ApiKey.DELETE_SHARE_GROUP_STATE,
        ApiKey.READ_SHARE_GROUP_STATE_SUMMARY,
        ApiKey.GET_REPLICA_LOG_INFO,
    }
)
# The key of each API that clients use, by Kafka's name of it.
CLIENT_APIS: Mapping[str, int] = {name: key for key, (_, name, *_) in ALL.items() if key not in NODE_APIS}
# The pseudo API name for all HTTP requests to the schema registry.
REGISTRY = "SchemaRegistry"
AUTHENTICATION_APIS = CLIENT_APIS["SaslHandshake"], CLIENT_APIS["SaslAuthenticate"]
# A follower has this client id in Apache Kafka, too.
FOLLOWER_CLIENT_ID = re.compile(r"broker-\d+-fetcher-\d+")
OTHER_NODE_CLIENT_ID = re.compile(r"broker-\d+(-(groups|dead-letters|schemas))?|unclean-recovery-\d+")


def is_reserved(client_id: str | None) -> bool:
    """Return whether a client id belongs to `kcli cluster` or to a replica fetcher, and so not to an application."""
    return client_id == CONTROL_CLIENT_ID or FOLLOWER_CLIENT_ID.fullmatch(client_id or "") is not None


def is_exempt(api_key: int, client_id: str | None, software_name: str) -> bool:
    """Whether a node or `kcli cluster` itself has sent a request, so that it neither fails nor is recorded.

    Nodes connect to the same listeners as clients. They authenticate before they send their software name, so until
    then only their client ids identify them.
    """
    if api_key in AUTHENTICATION_APIS and software_name == software_names.UNKNOWN:
        return is_reserved(client_id) or OTHER_NODE_CLIENT_ID.fullmatch(client_id or "") is not None
    return is_reserved(client_id) or software_name == software_names.NODES


class Selector(NamedTuple):
    """A filter for requests. A request is selected if it matches every field that is set.

    requests  names of CLIENT_APIS, or only REGISTRY; empty: all of CLIENT_APIS
    node      the node that receives the request
    """

    requests: tuple[str, ...] = ()
    topic: str | None = None
    partition: int | None = None
    group: str | None = None
    transactional_id: str | None = None
    client_id: str | None = None
    node: int | None = None

    @classmethod
    def from_json(cls, data: Mapping[str, Any]) -> Self:
        return cls(**{**data, "requests": tuple(data["requests"])})

    @property
    def subject(self) -> Subject:
        """Return the request filter's topic, partition, group and transactional id, omitting unset fields."""
        return {kind: getattr(self, kind) for kind in KINDS if getattr(self, kind) is not None}

    @property
    def is_for_registry(self) -> bool:
        return self.requests == (REGISTRY,)

    def selects_api(self, api_key: int) -> bool:
        return ALL[api_key][1] in (self.requests or CLIENT_APIS)

    def selects_header(self, api_key: int, client_id: str | None) -> bool:
        return self.selects_api(api_key) and self.client_id in (None, client_id)

    def selects_subject(self, subject: Subject) -> bool:
        return self.subject.items() <= subject.items()
