"""AddRaftVoter (key 80): make a node a voter of the metadata quorum.

Errors: BROKER_NOT_AVAILABLE, DUPLICATE_VOTER, INCONSISTENT_CLUSTER_ID, INVALID_REQUEST, NOT_LEADER_OR_FOLLOWER,
REQUEST_TIMED_OUT, UNSUPPORTED_VERSION, VOTER_NOT_FOUND.
Source: KIP-853.
"""

from kcli_protocol.messages.add_raft_voter import AddRaftVoterRequest, AddRaftVoterResponse
from kcli_server.broker.broker import Broker
from kcli_server.request_context import RequestContext


async def handle(broker: Broker, ctx: RequestContext, request: AddRaftVoterRequest) -> AddRaftVoterResponse:
    response: AddRaftVoterResponse = await broker.controller.handle_replica_request(request)
    return response
